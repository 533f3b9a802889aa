namespace PresenceTracker.SignalR.Http;

internal static class ResponseBody
{
    /// <summary>
    /// Flushes a chunk of a large response. Writes to an aborted response complete at once, so a caller that kept encoding would hold its
    /// thread, and many clients that disconnect together would starve the thread pool.
    /// </summary>
    /// <returns>False if the request was aborted.</returns>
    public static async ValueTask<bool> TryFlushAsync(HttpResponse response)
    {
        // Kestrel reports the abort in the result first, and cancels the token later, on the thread pool. Streams have only the token.
        var flush = await response.BodyWriter.FlushAsync().ConfigureAwait(false);
        return !flush.IsCompleted && !response.HttpContext.RequestAborted.IsCancellationRequested;
    }
}
