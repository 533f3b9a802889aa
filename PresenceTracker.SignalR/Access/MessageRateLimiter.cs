using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Access;

/// <summary>Limits the messages of one connection, or of one HTTP user, in count and in bytes. Thread-safe.</summary>
internal sealed class MessageRateLimiter(PresenceHubOptions options, TimeProvider time)
{
    // Limits concurrent HTTP uploads, because each buffers a whole message before the byte limit can be applied.
    private const int UploadsMax = 32;
    private const string CountOptions = $"{nameof(options.MessagesBurst)}, {nameof(options.MessagesPerSecond)}";
    private const string BytesOptions = $"{nameof(options.MessageBytesBurst)}, {nameof(options.MessageBytesPerSecond)}";

    private readonly TokenBucket _count = new(options.MessagesBurst, options.MessagesPerSecond);
    private readonly TokenBucket _bytes = new(options.MessageBytesBurst, options.MessageBytesPerSecond);
    private readonly long _began = time.GetTimestamp();
    private int _uploads;

    /// <exception cref="LimitExceededException">The sender is over its limit.</exception>
    public void TakeMessage(TimeSpan delay = default) => Take(_count, 1, delay, "messages", CountOptions);

    /// <inheritdoc cref="TakeMessage"/>
    public void TakeBytes(int bytes, TimeSpan delay = default) => Take(_bytes, bytes, delay, "message bytes", BytesOptions);

    /// <summary>Counts a request whose body is being read. Call <see cref="EndUpload"/> unless it throws.</summary>
    /// <inheritdoc cref="TakeMessage"/>
    public void BeginUpload()
    {
        if (Interlocked.Increment(ref _uploads) <= UploadsMax)
            return;

        EndUpload();
        throw new LimitExceededException("message uploads", "too many concurrent uploads", $"at most {UploadsMax} in progress", "none")
        {
            IsTemporary = true,
            Code = PresenceErrorCode.RateLimited,
        };
    }

    public void EndUpload() => Interlocked.Decrement(ref _uploads);

    private void Take(TokenBucket bucket, int count, TimeSpan delay, string limit, string optionNames)
    {
        lock (bucket)
        {
            if (!bucket.TryTake(time.GetElapsedTime(_began), count, delay))
                throw bucket.Exceeded(limit, optionNames);
        }
    }
}
