using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Http.Connections;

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

    public static bool IsFromUser(HttpContext context) => context.Features.Get<RequestActivity>() is { HasSend: true } || IsStart(context);

    private static bool IsStart(HttpContext context)
    {
        var request = context.Request;
        if (!bool.TryParse(request.Query["presence_start"], out var isStart) || !isStart)
            return false;

        // Polls, which have an id, the credentials check, a refresh and a revalidation all repeat the query of the first request.
        if (request.Query.ContainsKey("id") || HttpMethods.IsHead(request.Method))
            return false;

        var isRefresh = context.GetEndpoint()?.Metadata.GetMetadata<AuthenticationRefreshMetadata>() is not null;
        return !isRefresh && RevalidationResponse.Of(context) is null;
    }
}
