using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Http.Streams;

/// <summary>Limits the number of open event streams. Thread-safe.</summary>
internal sealed class EventStreamSlots(IOptions<PresenceApiOptions> options)
{
    private int _openStreams;

    /// <summary>
    /// Opens a stream that holds a slot until it ends. If no slot is free, or this node cannot start the stream, the client is asked to
    /// retry.
    /// </summary>
    public async Task<IResult> OpenAsync(Func<Task<IResult>> begin)
    {
        var max = options.Value.EventStreamsMax;
        if (Interlocked.Increment(ref _openStreams) > max)
        {
            Release();
            var reason = $"Too many event streams. Allowed: at most {max} (option: {nameof(PresenceApiOptions.EventStreamsMax)}).";
            return new EventStreamRetry(new Refusal(PresenceErrorCode.Overloaded, reason));
        }

        try
        {
            return await begin().ConfigureAwait(false);
        }
        catch (Exception failed)
        {
            Release();

            // The client's retry may reach a healthy node.
            if (failed is TrackerStoppedException or ShardUnavailableException)
                return new EventStreamRetry(Refusal.Of(failed)!);
            throw;
        }
    }

    public void Release() => Interlocked.Decrement(ref _openStreams);
}

/// <summary>
/// Makes the client reconnect soon, possibly to another node, by ending the stream immediately. An error status would not work, because an
/// <c>EventSource</c> never reconnects after any status other than 200.
/// </summary>
/// <param name="refusal">Sent as a comment.</param>
internal sealed class EventStreamRetry(Refusal refusal) : IResult
{
    // The delay is jittered, because all clients of a stopping node receive it at the same time.
    private const int RetryMillisecondsMin = 1_000;
    private const int RetryMillisecondsMax = 3_000;

    public Task ExecuteAsync(HttpContext httpContext)
    {
        EventStream.Begin(httpContext);
        refusal.EndKeepAliveIfFull(httpContext.Response);
        var retry = Random.Shared.Next(RetryMillisecondsMin, RetryMillisecondsMax);
        var reason = LogText.Escape(refusal.Message.ReplaceLineEndings(" "));
        return httpContext.Response.WriteAsync($": {refusal.Code}: {reason}\nretry: {retry}\n\n", httpContext.RequestAborted);
    }
}
