using System.Text.Json;
using Microsoft.IdentityModel.Tokens;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Host.Tokens;

/// <summary>Where public keys are published.</summary>
/// <param name="Issuer">The issuer whose OpenID Connect discovery document is at the URL; null for a JWKS that serves all issuers.</param>
internal sealed record KeySource(Uri Url, string? Issuer);

/// <summary>Caches the public keys of one source, and keeps them while the source is down. Thread-safe.</summary>
/// <remarks>
/// Microsoft's own key cache refreshes in the background, so it rejects the first tokens of a new key. Here they wait for the fetch.
/// </remarks>
internal sealed partial class IssuerKeys(KeySource source, TokenSettings settings, HttpClient http, TimeProvider time, ILogger logger)
{
    /// <summary>Also how long a key that the issuer has withdrawn is still accepted.</summary>
    public static readonly TimeSpan RefreshInterval = TimeSpan.FromMinutes(5);

    // Anyone can send a token with an unknown key id, so this bounds both the load on the issuer and the delay of a real rotation.
    private static readonly TimeSpan FetchPause = TimeSpan.FromSeconds(30);

    // An issuer that was started together with this node is often only seconds behind.
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private volatile SecurityKey[] _keys = [];
    private volatile string? _loadError = "The issuer has not responded yet.";
    private Task<bool> _fetch = Task.FromResult(false);
    private long? _requestedAt;

    /// <summary>Null from the first successful fetch on.</summary>
    public string? WhyNotLoaded => _loadError is { } error ? $"No token signing keys have been loaded from {Name}. {error}" : null;

    // Shown to anonymous callers. The rest of a JWKS URL may contain a secret, whereas the issuer is in every token.
    private string Name => source.Issuer ?? source.Url.Authority;

    public bool AppliesTo(string issuer) => source.Issuer is null || source.Issuer == issuer;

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

    /// <summary>Fetches the keys now and then periodically, with exponential backoff after a failure.</summary>
    public async Task RunAsync(CancellationToken stoppingToken)
    {
        while (true)
        {
            var backoff = FirstRetryDelay;
            while (!await FetchOnceAsync().WaitAsync(stoppingToken))
            {
                await Task.Delay(backoff, time, stoppingToken);
                backoff = backoff * 2 < FetchPause ? backoff * 2 : FetchPause;
            }

            await Task.Delay(RefreshInterval, time, stoppingToken);
        }
    }

    private Task<bool> FetchOnceAsync()
    {
        lock (_gate)
            return _fetch = _fetch.IsCompleted ? Task.Run(FetchAsync) : _fetch;
    }

    private async Task<bool> FetchAsync()
    {
        try
        {
            var document = await GetAsync(source.Issuer is null ? source.Url : await DiscoverAsync(), "JWKS document");
            if (!document.TryGetProperty("keys", out _))
                throw new FormatException("The response is not a JWKS document: it has no 'keys' member.");

            // A symmetric key in a public document is no secret.
            var set = new JsonWebKeySet(document.GetRawText());
            _keys = [.. set.GetSigningKeys().OfType<AsymmetricSecurityKey>(), .. set.Keys.Select(Ed25519Key.From).OfType<SecurityKey>()];

            // An issuer that still signs with the shared secret can publish an empty set.
            if (_keys.Length == 0 && settings.Secrets.Count == 0)
                throw new FormatException("The JWKS document has no RSA, EC or Ed25519 signing key.");

            _loadError = null;
            return true;
        }
        catch (Exception failure)
        {
            var error = failure is OperationCanceledException { InnerException: TimeoutException }
                ? $"No response within {http.Timeout.TotalSeconds} s."
                : FailureText.Of(failure);
            if (_loadError is not null)
                _loadError = error;
            LogFetchFailed(Name, _keys.Length, error);
            return false;
        }
    }

    private async Task<Uri> DiscoverAsync()
    {
        var document = await GetAsync(source.Url, "OpenID Connect discovery document");

        // OpenID Connect Discovery 1.0, section 4.3.
        if (TextOf("issuer") is var issuer && issuer != source.Issuer)
            throw new FormatException($"The discovery document names the issuer '{issuer}', but --jwt-issuer is '{source.Issuer}'.");

        return settings.KeyUrlOf(TextOf("jwks_uri"))
            ?? throw new FormatException($"The discovery document's jwks_uri must be {TokenSettings.ValidKeyUrl}.");

        string? TextOf(string name) => document.TryGetProperty(name, out var value) ? value.GetString() : null;
    }

    private async Task<JsonElement> GetAsync(Uri url, string description)
    {
        using var response = await http.GetAsync(url);
        if (!response.IsSuccessStatusCode)
            throw new HttpRequestException($"The request for the {description} returned status {(int)response.StatusCode}.");

        var text = await response.Content.ReadAsStringAsync();
        return text.AsSpan().TrimStart() is ['{', ..]
            ? JsonElement.Parse(text)
            : throw new FormatException($"The {description} is not a JSON object.");
    }

    [LoggerMessage(4201, LogLevel.Warning, "Failed to fetch the token signing keys from {Server}. Keeping the {Count} known keys: {Error}")]
    private partial void LogFetchFailed(string server, int count, string error);
}
