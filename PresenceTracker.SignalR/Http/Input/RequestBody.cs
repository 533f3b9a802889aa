using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace PresenceTracker.SignalR.Http.Input;

/// <summary>Reads request bodies up to a size limit. The limit is enforced here, because not every web server has its own.</summary>
internal static class RequestBody
{
    // Some clients read the response only after they have sent the whole body, and would miss the error if the connection were reset. The
    // server therefore drains an oversized body up to this size (Kestrel for at most 5 s) before it closes the connection.
    private const long DrainedBytesMax = 256 * 1024 * 1024;

    /// <summary>Endpoints ignore the Content-Type header, and parse the body in the format that they expect.</summary>
    public const string AnyContentType = "*/*";

    /// <summary>Reads the whole body, and converts it to UTF-8 with <see cref="BodyText"/>.</summary>
    /// <exception cref="LimitExceededException">The body exceeds the limit.</exception>
    public static async Task<byte[]> ReadTextAsync(HttpContext context, BodyLimit limit)
    {
        Limit(context, limit);
        using var upload = new Upload(context);
        var body = await upload.ReadAsync(context.Request.BodyReader, limit.BytesMax).ConfigureAwait(false);
        return BodyText.ToUtf8(body ?? throw limit.Exceeded());
    }

    /// <summary>Whether the client aborted the upload, or sent a truncated or malformed body.</summary>
    public static bool IsBroken(Exception failure) =>
        failure is ConnectionResetException or BadHttpRequestException { StatusCode: StatusCodes.Status400BadRequest };

    /// <summary>Closes the connection after this response. Kestrel would read another request from it, and log a stack trace.</summary>
    public static Refusal CloseAfterBroken(HttpContext context, Exception failure)
    {
        if (HttpProtocol.IsHttp11(context.Request.Protocol))
            context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        return Refusal.Invalid(failure.Message);
    }

    /// <summary>Rejects an oversized Content-Length immediately, and limits how much of the body the server drains.</summary>
    /// <exception cref="LimitExceededException">The Content-Length exceeds the limit.</exception>
    public static void Limit(HttpContext context, BodyLimit limit)
    {
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } server)
        {
            server.MaxRequestBodySize = DrainedBytesMax;
        }

        if (context.Request.ContentLength is { } length && length > limit.BytesMax)
        {
            throw limit.Exceeded($"{length} bytes");
        }
    }
}
