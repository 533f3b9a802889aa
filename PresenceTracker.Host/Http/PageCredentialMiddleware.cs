namespace PresenceTracker.Host.Http;

/// <summary>
/// Reads the API key or user token that our page sends to the hub. A browser's WebSocket has no Authorization header, and proxies log its
/// URL and subprotocols, but not its cookies. So the page sets a short-lived cookie, and sends that cookie's random name as its token.
/// </summary>
internal sealed class PageCredentialMiddleware(RequestDelegate next)
{
    // Also in wwwroot/js/api.js.
    private const string CookiePrefix = "presence-credential-";

    public Task InvokeAsync(HttpContext context)
    {
        var request = context.Request;
        if (
            request.Path.StartsWithSegments("/hubs", StringComparison.OrdinalIgnoreCase)
            && request.Query["access_token"] is [{ } name]
            && name.StartsWith(CookiePrefix, StringComparison.Ordinal)
            && request.Cookies[name] is { } credential
        )
            request.Headers.Authorization = $"Bearer {credential}";
        return next(context);
    }
}
