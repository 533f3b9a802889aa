using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>Authenticates tokens that arrive on an open connection, by presenting each to the application's schemes as a request.</summary>
/// <param name="connect">The request that opened the connection. It is not kept, because a connection can outlive it.</param>
internal sealed class BearerAuthenticator(HttpContext connect)
{
    // Kestrel's limit for all headers of a request.
    private const int TokenLengthMax = 32 * 1024;

    // By name, because this package does not depend on the JWT library.
    private const string JwtExpiredException = "SecurityTokenExpiredException";

    // The client's other calls, including a socket's heartbeats, wait meanwhile.
    private static readonly TimeSpan AuthenticateTimeout = TimeSpan.FromSeconds(5);

    private readonly TimeProvider _time = connect.RequestServices.GetRequiredService<Tracker>().SystemClock;
    private readonly IServiceScopeFactory _scopes = connect.RequestServices.GetRequiredService<IServiceScopeFactory>();
    private readonly (string Scheme, HostString Host, PathString Base, PathString Path) _address = (
        connect.Request.Scheme,
        connect.Request.Host,
        connect.Request.PathBase,
        connect.Request.Path
    );

    public static Refusal Expired { get; } = new(PresenceErrorCode.TokenExpired, "The token has expired. Send a new one.");

    /// <exception cref="LimitExceededException">The token is too long.</exception>
    public static void CheckLength(string? token)
    {
        if (token?.Length > TokenLengthMax)
        {
            throw new LimitExceededException("access_token", $"{token.Length} characters", $"at most {TokenLengthMax}", "access_token")
            {
                Code = PresenceErrorCode.TooLarge,
            };
        }
    }

    public static DateTimeOffset? ExpiryOf(AuthenticateResult result) =>
        result.Properties?.ExpiresUtc ?? Credentials.ExpiryClaimOf(result.Principal);

    /// <returns>Why a scheme rejected the token; null if the reason is not meant for clients.</returns>
    public static Refusal? ReasonOf(Exception? failure) =>
        failure?.GetType().Name == JwtExpiredException ? Expired
        : failure is PresenceException rejected ? Refusal.Of(rejected)
        : null;

    /// <summary>Calls the function with a request to the connection's address that has the token in its Authorization header.</summary>
    /// <exception cref="TimeoutException">The function took more than 5 seconds.</exception>
    public async Task<T> AuthenticateAsync<T>(string? token, Func<HttpContext, Task<T>> authenticate, CancellationToken aborted)
    {
        // A scope for each token, because a scheme caches its result in the scope.
        var scope = _scopes.CreateAsyncScope();
        await using var scopeLifetime = scope.ConfigureAwait(false);
        var context = new DefaultHttpContext { RequestServices = scope.ServiceProvider, RequestAborted = aborted };
        (context.Request.Scheme, context.Request.Host, context.Request.PathBase, context.Request.Path) = _address;
        context.Request.Headers.Authorization = $"Bearer {token}";
        return await authenticate(context).WaitAsync(AuthenticateTimeout, _time, aborted).ConfigureAwait(false);
    }
}
