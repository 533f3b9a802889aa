using System.Text.Json;
using Microsoft.IdentityModel.Tokens;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Host.Tokens;

/// <summary>
/// The issuer's public keys, from a JWKS URL or OpenID Connect discovery. Keeps the last good keys while the issuer is down.
/// </summary>
/// <remarks>
/// JwtBearer's own key cache refreshes in the background, so it rejects the first tokens of a new key. Here they wait for the fetch.
/// </remarks>
internal sealed partial class IssuerKeys(TokenSettings settings, TimeProvider time, ILogger<IssuerKeys> logger) : BackgroundService
{
    private const int DocumentBytesMax = 1024 * 1024;

    // Anyone can send a token with an unknown key id, so this bounds both the load on the issuer and the delay of a real rotation.
    private static readonly TimeSpan FetchPause = TimeSpan.FromSeconds(30);

    // How long a key that the issuer has withdrawn is still accepted.
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMinutes(5);

    // Below the 5 s that a Supabase join waits for authentication.
    private static readonly TimeSpan FetchTimeout = TimeSpan.FromSeconds(4);

    private readonly HttpClient _http = new(
        new SocketsHttpHandler { AllowAutoRedirect = false, PooledConnectionLifetime = RefreshInterval }
    )
    {
        MaxResponseContentBufferSize = DocumentBytesMax,
    };

    private readonly Lock _gate = new();
    private volatile SecurityKey[] _keys = [];
    private Task<bool> _fetch = Task.FromResult(false);
    private long? _requestedAt;

    public bool IsConfigured => (settings.KeysUrl ?? settings.DiscoveryUrl) is not null;

    /// <param name="keyId">The token's <c>kid</c>; empty matches every key.</param>
    public SecurityKey[] Find(string? keyId) => [.. _keys.Where(key => string.IsNullOrEmpty(keyId) || key.KeyId == keyId)];

    /// <summary>Fetches the keys because a token has an unknown one, unless that was done less than 30 seconds ago.</summary>
    public Task RefreshAsync()
    {
        lock (_gate)
        {
            if (!_fetch.IsCompleted || (_requestedAt is { } last && time.GetElapsedTime(last) < FetchPause))
                return _fetch;

            _requestedAt = time.GetTimestamp();
            return FetchOnceAsync();
        }
    }

    public override void Dispose()
    {
        base.Dispose();
        _http.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (IsConfigured)
        {
            await Task.Delay(await FetchOnceAsync().WaitAsync(stoppingToken) ? RefreshInterval : FetchPause, time, stoppingToken);
        }
    }

    private Task<bool> FetchOnceAsync()
    {
        lock (_gate)
            return _fetch = _fetch.IsCompleted ? Task.Run(FetchAsync) : _fetch;
    }

    private async Task<bool> FetchAsync()
    {
        using var timeout = new CancellationTokenSource(FetchTimeout);
        try
        {
            var json = await _http.GetStringAsync(settings.KeysUrl ?? await DiscoverAsync(timeout.Token), timeout.Token);
            if (!JsonElement.Parse(json).TryGetProperty("keys", out _))
                throw new FormatException("The response is not a JWKS document.");

            // A symmetric key in a public document is no secret.
            var keys = new JsonWebKeySet(json).GetSigningKeys().Where(key => key is AsymmetricSecurityKey).ToArray();
            if (keys.Length == 0 && settings.Secrets.Count == 0)
                NoKeys();
            _keys = keys;
            return true;
        }
        catch (Exception failure)
        {
            var error = timeout.IsCancellationRequested ? $"No response within {FetchTimeout.TotalSeconds} s." : failure.Message;
            FetchFailed((settings.KeysUrl ?? settings.DiscoveryUrl)!.Authority, _keys.Length, LogText.Escape(error));
            return false;
        }
    }

    private async Task<Uri> DiscoverAsync(CancellationToken cancellationToken)
    {
        var document = JsonElement.Parse(await _http.GetStringAsync(settings.DiscoveryUrl, cancellationToken));

        // OpenID Connect Discovery 1.0, section 4.3.
        if (TextOf("issuer") is var issuer && issuer != settings.Issuer)
        {
            throw new FormatException($"The discovery document names the issuer '{issuer}', but --jwt-issuer is '{settings.Issuer}'.");
        }

        return TokenSettings.SecureUrlOf(TextOf("jwks_uri"))
            ?? throw new FormatException("The issuer's OpenID Connect discovery document has no HTTPS URL in jwks_uri.");

        string? TextOf(string name) => document.TryGetProperty(name, out var value) ? value.GetString() : null;
    }

    [LoggerMessage(4201, LogLevel.Warning, "Failed to fetch the token signing keys from {Server}. Keeping the {Count} known keys: {Error}")]
    private partial void FetchFailed(string server, int count, string error);

    [LoggerMessage(4202, LogLevel.Warning, "The issuer publishes no RSA or EC signing key, so every user token will be rejected")]
    private partial void NoKeys();
}
