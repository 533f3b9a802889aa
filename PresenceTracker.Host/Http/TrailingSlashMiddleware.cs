namespace PresenceTracker.Host.Http;

/// <summary>
/// Adds the trailing slash that a page's relative URLs need. The redirect of <c>UseDefaultFiles</c> is absolute, so behind a proxy it can
/// name the wrong scheme or host.
/// </summary>
internal sealed class TrailingSlashMiddleware(RequestDelegate next, IWebHostEnvironment environment)
{
    public Task InvokeAsync(HttpContext context)
    {
        var request = context.Request;
        if (
            context.GetEndpoint() is not null
            || !(HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method))
            || (request.PathBase + request.Path).Value?.Split('/')[^1] is not { Length: > 0 } last
            || !environment.WebRootFileProvider.GetFileInfo($"{request.Path.Value}/index.html").Exists
        )
            return next(context);

        context.Response.Redirect($"./{Uri.EscapeDataString(last)}/{request.QueryString}", permanent: true);
        return Task.CompletedTask;
    }
}
