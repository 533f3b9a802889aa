using Microsoft.AspNetCore.Authentication.Cookies;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>
/// Whether the user has caused a connection's request. This is a feature of only those requests that are due to renew a cookie, so
/// endpoints need not inspect the others.
/// </summary>
internal sealed class RequestActivity
{
    private readonly HashSet<CookieAuthenticationHandler> _renewing = [];

    /// <summary>Set by the endpoint, if the body has more than what clients send by themselves.</summary>
    public bool HasSend { get; set; }

    /// <returns>False if the handler was added before. A request can be authenticated several times.</returns>
    public static bool TryAddRenewal(HttpContext context, CookieAuthenticationHandler handler)
    {
        var activity = context.Features.Get<RequestActivity>() ?? new();
        context.Features.Set(activity);
        return activity._renewing.Add(handler);
    }

    public static bool IsFromUser(HttpContext context) =>
        context.Features.Get<RequestActivity>() is { HasSend: true } || IsStart(context.Request);

    // The connection's later requests, which have an id, and the credentials check repeat the query of its first request.
    private static bool IsStart(HttpRequest request) =>
        bool.TryParse(request.Query["presence_start"], out var isStart)
        && isStart
        && !request.Query.ContainsKey("id")
        && !HttpMethods.IsHead(request.Method);
}
