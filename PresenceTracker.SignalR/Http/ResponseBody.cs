using System.IO.Pipelines;

namespace PresenceTracker.SignalR.Http;

/// <summary>
/// Ends a large response when its request is aborted. Writes then complete at once, so an endpoint that kept encoding would hold its
/// thread, and many clients that disconnect together would starve the thread pool.
/// </summary>
internal static class ResponseBody
{
    /// <summary>Flushes the body. Also call this after a write to the response stream, which does not report a disconnect.</summary>
    /// <exception cref="OperationCanceledException">The request was aborted.</exception>
    public static async ValueTask FlushAsync(HttpContext context) =>
        ThrowIfDisconnected(await context.Response.BodyWriter.FlushAsync(context.RequestAborted).ConfigureAwait(false));

    /// <summary>Kestrel cancels <c>RequestAborted</c> on the thread pool, which can be long after a flush has failed.</summary>
    /// <exception cref="OperationCanceledException">The client has disconnected.</exception>
    public static void ThrowIfDisconnected(FlushResult flush)
    {
        if (flush.IsCompleted)
            throw new OperationCanceledException("The client has disconnected.");
    }

    /// <summary>Awaits the writing of a body. As in ASP.NET Core's file results, a cancellation is not an error.</summary>
    /// <returns>False if the request was aborted.</returns>
    public static async Task<bool> TryFinishAsync(HttpContext context, Task writing)
    {
        try
        {
            await writing.ConfigureAwait(false);
            return !context.RequestAborted.IsCancellationRequested;
        }
        catch (OperationCanceledException)
        {
            // After a request timeout, the client is still connected, and must not take this for a complete response.
            context.Abort();
            return false;
        }
    }
}
