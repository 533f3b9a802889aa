using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>
/// Finds out which origins the application's middleware allows, by running a request without credentials through it. The options cannot be
/// read instead: those that are passed to <c>UseCors</c> or <c>UseWebSockets</c> are private to that middleware.
/// </summary>
internal sealed class MiddlewareProbe : IStartupFilter
{
    private const string UnlistedOrigin = "https://unlisted-origin.invalid";

    /// <summary>Sends the CORS preflight request that browsers omit for a WebSocket.</summary>
    public static Task<bool> CorsAllowsCredentialsAsync(HttpContext context) =>
        BrowserCredentials.AskWithoutAsync(context, async preflight =>
        {
            preflight.Request.Headers.AccessControlRequestMethod = preflight.Request.Method;
            preflight.Request.Method = HttpMethods.Options;
            await ReachesEndpointAsync(preflight, context).ConfigureAwait(false);

            var response = preflight.Response.Headers;
            return response.AccessControlAllowOrigin == context.Request.Headers.Origin && response.AccessControlAllowCredentials == "true";
        });

    /// <summary>Whether the request is for a WebSocket, and the middleware accepts its origin although it rejects unknown ones.</summary>
    public static async Task<bool> ListsWebSocketOriginAsync(HttpContext context)
    {
        if (context.Features.Get<IHttpWebSocketFeature>() is not { IsWebSocketRequest: true })
            return false;

        // Any other failure, such as a rate limit, does not show that the middleware has a list.
        var unlisted = await SendHandshakeAsync(context, UnlistedOrigin).ConfigureAwait(false);
        if (unlisted.IsAccepted || unlisted.Status != StatusCodes.Status403Forbidden)
            return false;

        var own = await SendHandshakeAsync(context, context.Request.Headers.Origin.ToString()).ConfigureAwait(false);
        return own.IsAccepted;
    }

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(NoteArrival));

    private static RequestDelegate NoteArrival(RequestDelegate pipeline) =>
        context =>
        {
            if (context.Request.Headers.Origin.Count > 0)
                context.Features.Set(new Arrival(pipeline, context.Request.PathBase, context.Request.Path));
            return pipeline(context);
        };

    private static Task<(bool IsAccepted, int Status)> SendHandshakeAsync(HttpContext context, string origin) =>
        BrowserCredentials.AskWithoutAsync(context, async handshake =>
        {
            // The original can be an HTTP/2 request, which has none of these.
            var headers = handshake.Request.Headers;
            handshake.Request.Method = HttpMethods.Get;
            headers.Connection = "Upgrade";
            headers.Upgrade = "websocket";
            headers.SecWebSocketVersion = "13";
            headers.SecWebSocketKey = Convert.ToBase64String(new byte[16]);
            headers.Origin = origin;
            handshake.Features.Set<IHttpUpgradeFeature>(new UnusedUpgrade());
            var isAccepted = await ReachesEndpointAsync(handshake, context).ConfigureAwait(false);
            return (IsAccepted: isAccepted, Status: handshake.Response.StatusCode);
        });

    private static async Task<bool> ReachesEndpointAsync(HttpContext probe, HttpContext original)
    {
        if (original.Features.Get<Arrival>() is not { } arrival || original.GetEndpoint() is not RouteEndpoint endpoint)
            return false;

        // Routing keeps an endpoint that is already set. This one passes the authorization middleware, which can run before that for CORS.
        var isReached = false;
        EndpointMetadataCollection metadata = new([.. endpoint.Metadata, new AllowAnonymousAttribute()]);
        probe.SetEndpoint(new RouteEndpoint(NoteReached, endpoint.RoutePattern, endpoint.Order, metadata, endpoint.DisplayName));
        probe.Request.PathBase = arrival.PathBase;
        probe.Request.Path = arrival.Path;
        await arrival.Pipeline(probe).ConfigureAwait(false);
        return isReached;

        Task NoteReached(HttpContext _)
        {
            isReached = true;
            return Task.CompletedTask;
        }
    }

    /// <summary>A request's path before middleware changed it, and that middleware.</summary>
    private sealed record Arrival(RequestDelegate Pipeline, PathString PathBase, PathString Path);

    private sealed class UnusedUpgrade : IHttpUpgradeFeature
    {
        public bool IsUpgradableRequest => true;

        public Task<Stream> UpgradeAsync() => throw new NotSupportedException("This request only checks an origin.");
    }
}
