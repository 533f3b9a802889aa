using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Hubs.Tokens;
using PresenceTracker.SignalR.Sessions.Inspection;

namespace PresenceTracker.SignalR.Hubs.Admission;

/// <summary>
/// Checks the origin and the sign-in of each request to a hub, and passes its credentials to the connection. An application's own hub
/// decides for itself whom it accepts, so there an ended sign-in only keeps the connection from using presence.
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
        if (_isPresenceHub)
        {
            // A request with an id belongs to a connection. Its session closes it, and a poll must still be able to fetch the reason.
            var signedOut = context.Request.Query.ContainsKey("id") ? null : SignOuts.RefusalOf(context);
            if ((signedOut ?? (hasExpired ? Credentials.Expired : null)) is { } unauthenticated)
                return RejectionLog.RejectAsync(context, unauthenticated);

            // Our clients check their credentials with HEAD after a failed WebSocket. That must not take a place in the admission queue.
            if (HttpMethods.IsHead(context.Request.Method))
                return TypedResults.NoContent().ExecuteAsync(context);
        }

        // After SignalR's close, a client that reconnects with a new token stays listed, because of the leave grace.
        var expiresAt = isClosedBySignalR && (usesAzure || !_isPresenceHub) ? null : credentials.ExpiresAt;
        credentials = credentials with { ExpiresAt = expiresAt, Rejection = rejection };
        if (usesAzure)
            HubCredentials.StoreInClaims(context, credentials);
        else
            HubCredentials.Store(context, credentials);
        return next(context);
    }
}
