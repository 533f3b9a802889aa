using Microsoft.AspNetCore.Authentication.Cookies;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>
/// Records the user's sends on a WebSocket, so that the browser's next connection can renew its cookie for them. It is a feature of
/// WebSocket requests with cookies.
/// </summary>
internal sealed class SocketActivity(RecentActivity recent)
{
    private CookieAuthenticationOptions[] _schemes = [];
    private (CookieId Id, TimeProvider? Time)[] _cookies = [];

    /// <summary>
    /// Call it before authentication. ASP.NET Core runs <c>OnStarting</c> callbacks in reverse order, so ours sees the renewed cookies.
    /// </summary>
    public static SocketActivity? Attach(HttpContext context, RecentActivity recent)
    {
        // IsWebSocketRequest is false until the endpoint's WebSocket middleware has run.
        var headers = context.Request.Headers;
        var isSocketWithCookie = headers.SecWebSocketVersion.Count > 0 && headers.Cookie.Count > 0;
        if (!isSocketWithCookie || context.Response.HasStarted)
            return null;
        if (context.Features.Get<SocketActivity>() is { } attached)
            return attached;

        var activity = new SocketActivity(recent);
        context.Features.Set(activity);
        context.Response.OnStarting(() =>
        {
            activity._cookies = Array.ConvertAll(activity._schemes, scheme =>
                (CookieId.AfterResponse(context, scheme), scheme.TimeProvider)
            );
            return Task.CompletedTask;
        });
        return activity;
    }

    public void AddScheme(CookieAuthenticationOptions scheme) => _schemes = [.. _schemes.Union([scheme])];

    public void NoteSend()
    {
        foreach (var (id, time) in _cookies)
        {
            if (time is not null)
                recent.NoteSend(id, time.GetUtcNow());
        }
    }
}
