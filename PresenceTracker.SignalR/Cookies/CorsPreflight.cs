using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>
/// Runs the preflight request that browsers omit for a WebSocket through the application's middleware. The CORS policy cannot be read
/// instead: one that is passed to <c>UseCors</c> is private to that middleware, which applies it only when the response starts.
/// </summary>
internal sealed class CorsPreflight : IStartupFilter
{
    /// <summary>Whether the application lets the request's origin send credentials to its URL.</summary>
    public static async Task<bool> AllowsCredentialsAsync(HttpContext context) =>
        context.Features.Get<Arrival>() is { } arrival
        && await CookielessRequest.AskAsync(context, preflight => SendAsync(preflight, arrival)).ConfigureAwait(false);

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(NoteArrival));

    private static RequestDelegate NoteArrival(RequestDelegate pipeline) =>
        context =>
        {
            if (context.Request.Headers is { Origin.Count: > 0, Cookie.Count: > 0 })
                context.Features.Set(new Arrival(pipeline, context.Request.PathBase, context.Request.Path));
            return pipeline(context);
        };

    private static async Task<bool> SendAsync(HttpContext preflight, Arrival arrival)
    {
        var (request, response) = (preflight.Request, preflight.Response.Headers);
        var origin = request.Headers.Origin;
        request.Headers.AccessControlRequestMethod = request.Method;
        (request.Method, request.PathBase, request.Path, request.ContentLength) = (
            HttpMethods.Options,
            arrival.PathBase,
            arrival.Path,
            null
        );
        await arrival.Pipeline(preflight).ConfigureAwait(false);
        return response.AccessControlAllowOrigin == origin && response.AccessControlAllowCredentials == "true";
    }

    /// <summary>A request's path before middleware changed it, and that middleware.</summary>
    private sealed record Arrival(RequestDelegate Pipeline, PathString PathBase, PathString Path);
}
