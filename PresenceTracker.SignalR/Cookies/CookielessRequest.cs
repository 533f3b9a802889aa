using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>Asks the application how it would treat a request that had no cookies.</summary>
internal static class CookielessRequest
{
    /// <summary>Calls the function with a copy of the request that has no cookies, no body, and a service scope of its own.</summary>
    public static async Task<bool> AskAsync(HttpContext original, Func<HttpContext, Task<bool>> ask)
    {
        var scope = original.RequestServices.CreateAsyncScope();
        await using var scopeLifetime = scope.ConfigureAwait(false);
        var copy = new DefaultHttpContext { RequestServices = scope.ServiceProvider, RequestAborted = original.RequestAborted };
        var (from, to) = (original.Request, copy.Request);
        (to.Method, to.Scheme, to.PathBase, to.Path, to.QueryString) = (
            from.Method,
            from.Scheme,
            from.PathBase,
            from.Path,
            from.QueryString
        );
        foreach (var (name, values) in from.Headers)
            to.Headers[name] = values;
        to.Headers.Remove("Cookie");
        copy.Connection.RemoteIpAddress = original.Connection.RemoteIpAddress;
        copy.Connection.LocalPort = original.Connection.LocalPort;
        return await ask(copy).ConfigureAwait(false);
    }
}
