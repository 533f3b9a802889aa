using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Connections.Features;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.SignalR.Hubs.Tokens;

/// <summary>Checks a hub connection's new token as SignalR checks a refresh: with the endpoint's schemes, policy and callback.</summary>
/// <param name="connect">The request that opened the connection. Each token is checked in a copy of it, as its only credential.</param>
internal sealed partial class HubTokenValidator(HttpContext connect, HubConnectionContext connection)
{
    private static readonly Refusal Rejected = new(PresenceErrorCode.Unauthenticated, "The token was rejected.");
    private static readonly Refusal Forbidden = new(PresenceErrorCode.Forbidden, "The token does not allow access to this hub.");
    private static readonly Refusal Failed = new(PresenceErrorCode.Unavailable, "The server could not check the token. Send it again.");

    private readonly BearerAuthenticator _authenticator = new(connect);
    private readonly Endpoint _endpoint = connect.GetEndpoint()!;

    // An application without authentication accepts no token, so its connections do not keep a copy.
    private readonly ConnectRequest? _connect = connect.RequestServices.GetService<IAuthenticationSchemeProvider>() is null
        ? null
        : new(connect);
    private readonly ILogger _logger = connect.RequestServices.GetRequiredService<ILogger<HubTokenValidator>>();

    public static Refusal NotRenewable { get; } = Refusal.Invalid("This connection cannot renew its token. Reconnect with the new token.");

    public static Refusal NotEnabled { get; } =
        Refusal.Invalid($"Reconnect with the new token, or set {nameof(PresenceHubOptions.RenewTokensInPlace)} on the server.");

    /// <exception cref="PresenceException">The token is rejected, or could not be checked.</exception>
    public async Task<ValidatedToken> ValidateAsync(string token, ClaimsPrincipal? currentUser, CancellationToken aborted)
    {
        BearerAuthenticator.CheckLength(token);
        try
        {
            return await _authenticator
                .AuthenticateAsync(token, request => ValidateRequestAsync(request, currentUser), aborted)
                .ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is not PresenceException && !aborted.IsCancellationRequested)
        {
            LogValidationFailed(failure);
            throw Failed.ToException();
        }
    }

    /// <summary>The id that SignalR would give to a connection opened by this request. An application can take it from any claim.</summary>
    public static async Task<string?> UserIdOfAsync(HttpContext request)
    {
        var transport = new DefaultConnectionContext { User = request.User };
        await using var transportLifetime = transport.ConfigureAwait(false);
        transport.Features.Set<IHttpContextFeature>(new HttpContextFeature { HttpContext = request });
        var hubConnection = new HubConnectionContext(transport, new HubConnectionContextOptions(), NullLoggerFactory.Instance);
        return request.RequestServices.GetRequiredService<IUserIdProvider>().GetUserId(hubConnection);
    }

    private async Task<ValidatedToken> ValidateRequestAsync(HttpContext request, ClaimsPrincipal? currentUser)
    {
        var services = request.RequestServices;
        // The request's only header is still the new token, so this rejects a token that is the API key.
        if (Credentials.OfApiKey(request.Request, services.GetRequiredService<IOptions<PresenceApiOptions>>().Value).HasApiKey)
            throw NotRenewable.ToException();

        _connect?.CopyTo(request);
        var (result, isAuthorized) = await EndpointPolicy.EvaluateAsync(request, _endpoint).ConfigureAwait(false);

        // No result means that no scheme reads bearer tokens, as with cookie authentication.
        if (!result.Succeeded)
            throw (result.None ? NotRenewable : BearerAuthenticator.ReasonOf(result.Failure) ?? Rejected).ToException();
        if (!isAuthorized)
            throw Forbidden.ToException();

        // The caller closes the connection for the token of another user.
        var token = new ValidatedToken(
            request.User,
            await UserIdOfAsync(request).ConfigureAwait(false),
            BearerAuthenticator.ExpiryOf(result)
        );
        if (token.UserId is null || token.UserId != connection.UserIdentifier)
            return token;

        var refresh = new AuthenticationRefreshContext
        {
            HttpContext = request,
            ConnectionId = connection.ConnectionId,
            PreviousUser = currentUser ?? connection.User,
            NewUser = token.User,
            NewExpiration = token.ExpiresAt,
        };
        return await AcceptsRefreshAsync(refresh).ConfigureAwait(false) ? token : throw Forbidden.ToException();
    }

    private async Task<bool> AcceptsRefreshAsync(AuthenticationRefreshContext refresh)
    {
        var ofConnection = connection.Features.Get<IConnectionAuthenticationRefreshFeature>()?.OnAuthenticationRefresh;
        if (ofConnection is not null && !await ofConnection(refresh).ConfigureAwait(false))
            return false;

        var ofEndpoint = _endpoint.Metadata.GetRequiredMetadata<RenewableEndpoint>().Options.OnAuthenticationRefresh;
        return ofEndpoint is null || await ofEndpoint(refresh).ConfigureAwait(false);
    }

    [LoggerMessage(3210, LogLevel.Warning, "Failed to validate the new token of a hub connection")]
    private partial void LogValidationFailed(Exception exception);

    private sealed class HttpContextFeature : IHttpContextFeature
    {
        public HttpContext? HttpContext { get; set; }
    }
}

internal sealed record ValidatedToken(ClaimsPrincipal User, string? UserId, DateTimeOffset? ExpiresAt);
