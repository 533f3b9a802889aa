namespace PresenceTracker.SignalR.Http;

/// <summary>
/// A small JSON response for the most frequent requests. ASP.NET Core's results create a logger for each response, and then either handle
/// ranges or send chunks.
/// </summary>
internal sealed class JsonBody(byte[] utf8, string contentType) : IResult
{
    public Task ExecuteAsync(HttpContext httpContext)
    {
        var response = httpContext.Response;
        (response.ContentType, response.ContentLength) = (contentType, utf8.Length);
        return response.Body.WriteAsync(utf8).AsTask();
    }
}
