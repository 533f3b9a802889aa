using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// The identity of a socket: that of its request, until the client sends a token on the open connection, as supabase-js does. Thread-safe
/// for reading.
/// </summary>
internal sealed partial class SocketUser
{
    // How long a rejected token is remembered. It is retried after that, because the scheme may not have had its signing keys yet.
    private static readonly TimeSpan RejectedFor = TimeSpan.FromSeconds(5);

    private readonly BearerAuthenticator _authenticator;
    private readonly PresenceHubOptions _options;
    private readonly SignOuts _signOuts;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly Identity _initialIdentity;
    private volatile Identity _current;
    private (string? Token, long At)? _rejected;
    private volatile Refusal? _tokenRejection;

    public SocketUser(HttpContext context, Credentials credentials = default)
    {
        _authenticator = new BearerAuthenticator(context);
        _options = context.RequestServices.GetRequiredService<SessionRegistry>().Options;
        _signOuts = context.RequestServices.GetRequiredService<SignOuts>();
        _logger = context.RequestServices.GetRequiredService<ILogger<SocketUser>>();
        _time = ApplicationClock.Of(context.RequestServices);
        Activity = context.Features.Get<SocketActivity>();
        var caller = new PresenceCaller(Guid.NewGuid().ToString("N"), _options.UserIdOf(context.User), context.User);
        _current = _initialIdentity = new Identity(caller, credentials, Token: null);
    }

    public SocketActivity? Activity { get; }

    public PresenceCaller Caller => _current.Caller;

    public Credentials Credentials => _current.Credentials;

    /// <summary>Whether the token is in use, or was just rejected. supabase-js sends the same token for each of its channels.</summary>
    public bool Has(string? token) =>
        _current.Token is { } current
            ? token == current
            : _rejected is { } rejected && token == rejected.Token && _time.GetElapsedTime(rejected.At) < RejectedFor;

    /// <summary>
    /// Authenticates a token with the application's default scheme. If it is not a user's valid token, such as the key of a Supabase
    /// project, the identity of the request applies again.
    /// </summary>
    /// <param name="token">Null if the client has signed out.</param>
    /// <param name="beforeChange">Receives the new user ID. The new identity applies when it has completed.</param>
    /// <returns>Whether the identity has changed.</returns>
    /// <exception cref="LimitExceededException">The token is too long.</exception>
    public async Task<bool> SignInAsync(string? token, Func<string?, Task> beforeChange, CancellationToken aborted)
    {
        BearerAuthenticator.CheckLength(token);
        var before = _current;
        try
        {
            var result = await _authenticator.AuthenticateAsync(token, EndpointPolicy.UseDefaultSchemeAsync, aborted).ConfigureAwait(false);
            var expiresAt = BearerAuthenticator.ExpiryOf(result);
            var credentials = _initialIdentity.Credentials with { ExpiresAt = expiresAt, SignInId = null, Cookie = null };
            var signedOut = _signOuts.RefusalOf(cookieSignInId: null, _options.UserIdOf(result.Principal), result.Principal);
            var next =
                result.Principal is { } user && signedOut is null && !(expiresAt <= _time.GetUtcNow())
                    ? new(_initialIdentity.Caller with { UserId = _options.UserIdOf(user), User = user }, credentials, token)
                    : _initialIdentity;
            await beforeChange(next.Caller.UserId).ConfigureAwait(false);
            _current = next;
            if (_current.Token is null)
                _rejected = (token, _time.GetTimestamp());

            var reason = result.Succeeded ? signedOut ?? BearerAuthenticator.Expired : BearerAuthenticator.ReasonOf(result.Failure);
            _tokenRejection = _current.Token is null ? reason : null;
        }
        catch (Exception failure) when (!aborted.IsCancellationRequested)
        {
            // The token's issuer may be down, or the scheme only handles real requests. The previous token stays valid until it expires.
            LogAuthenticationFailed(failure);
        }

        return !ReferenceEquals(before.Caller, _current.Caller);
    }

    /// <summary>If a refusal is for the lack of a user, replaces it with the reason why the client's last token was rejected.</summary>
    public Refusal Explain(Refusal refusal) => refusal.Code == PresenceErrorCode.Unauthenticated ? _tokenRejection ?? refusal : refusal;

    public void DropToken() => _current = _initialIdentity;

    [LoggerMessage(3201, LogLevel.Warning, "The default authentication scheme failed to validate the token of a Supabase client")]
    private partial void LogAuthenticationFailed(Exception exception);

    private sealed record Identity(PresenceCaller Caller, Credentials Credentials, string? Token);
}
