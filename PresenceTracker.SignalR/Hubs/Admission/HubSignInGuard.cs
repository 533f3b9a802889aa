using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Hubs.Tokens;
using PresenceTracker.SignalR.Sessions.Inspection;

namespace PresenceTracker.SignalR.Hubs.Admission;

/// <summary>
/// Checks the origin and the sign-in of each request to a hub, and passes its credentials to the connection. A hub that is not known
/// to use presence decides for itself whom it accepts, so there an ended sign-in only keeps the connection from using presence.
/// </summary>
/// <param name="usesPresence">False if the hub is not known to use presence. It still can, as Blazor's does.</param>
/// <param name="isClosedBySignalR">Whether the endpoint has SignalR's <c>CloseOnAuthenticationExpiration</c>.</param>
internal sealed class HubSignInGuard(Type hub, bool usesPresence, bool isClosedBySignalR, bool usesAzure)
{
    private readonly bool _isPresenceHub = hub.IsAssignableTo(typeof(PresenceHub));

    public RequestDelegate Wrap(RequestDelegate next)
    {
        RequestDelegate serve = context => ServeAsync(context, next, rejection: null);
        return usesPresence ? OriginCheck.Wrap(serve) : ServeAnyOriginAsync;

        async Task ServeAnyOriginAsync(HttpContext context)
        {
            var isAllowed = await OriginCheck.IsAllowedAsync(context).ConfigureAwait(false);
            await ServeAsync(context, next, isAllowed ? null : OriginCheck.Foreign).ConfigureAwait(false);
        }
    }

    private Task ServeAsync(HttpContext context, RequestDelegate next, Refusal? rejection)
    {
        var hasExpired = !Credentials.TryRead(context, out var credentials);
        if (usesPresence && RefusalOf(context, hasExpired) is { } unauthenticated)
            return RejectionLog.RejectAsync(context, unauthenticated);

        // Our clients check their credentials with HEAD after a failed WebSocket. That must not take a place in the admission queue.
        if (_isPresenceHub && HttpMethods.IsHead(context.Request.Method))
            return TypedResults.NoContent().ExecuteAsync(context);

        // After SignalR's close, a client that reconnects with a new token stays listed, because of the leave grace.
        var expiresAt = isClosedBySignalR && (usesAzure || !_isPresenceHub) ? null : credentials.ExpiresAt;
        credentials = credentials with { ExpiresAt = expiresAt, Rejection = rejection };
        if (usesAzure)
            HubCredentials.StoreInClaims(context, credentials);
        else
            HubCredentials.Store(context, credentials);
        return next(context);
    }

    // A connection that opened would be closed at once, and its client would reconnect in a tight loop.
    private Refusal? RefusalOf(HttpContext context, bool hasExpired)
    {
        var expired = hasExpired ? Credentials.Expired : null;
        if (!context.Request.Query.ContainsKey("id"))
            return SignOuts.RefusalOf(context) ?? expired;

        // The request belongs to a connection, which its session closes. After a 401, a client of ours repeats it with its renewed token.
        return _isPresenceHub ? expired : null;
    }
}
