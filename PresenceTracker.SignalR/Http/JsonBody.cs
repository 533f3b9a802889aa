using System.Text.Json;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Http;

/// <summary>
/// A small JSON response for the most frequent requests. ASP.NET Core's results create a logger for each response, and then either handle
/// ranges or send chunks.
/// </summary>
internal sealed class JsonBody(Action<Utf8JsonWriter> write, string contentType) : IResult
{
    private readonly byte[] _utf8 = JsonText.Of(write);

    public Task ExecuteAsync(HttpContext httpContext)
    {
        var response = httpContext.Response;
        (response.ContentType, response.ContentLength) = (contentType, _utf8.Length);
        return response.Body.WriteAsync(_utf8).AsTask();
    }
}
