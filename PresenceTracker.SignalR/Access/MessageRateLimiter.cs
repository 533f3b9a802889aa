using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Access;

/// <summary>Limits the messages of one connection, or of one HTTP user, in count and in bytes. Thread-safe.</summary>
internal sealed class MessageRateLimiter(PresenceHubOptions options, TimeProvider time)
{
    // Limits concurrent HTTP uploads, because each buffers a whole message before the byte limit can be applied.
    private const int UploadsMax = 32;

    private readonly TokenBucket _count = new(options.MessagesBurst, options.MessagesPerSecond);
    private readonly TokenBucket _bytes = new(options.MessageBytesBurst, options.MessageBytesPerSecond);
    private readonly long _began = time.GetTimestamp();
    private int _uploads;

    /// <exception cref="LimitExceededException">The sender is over its limit.</exception>
    public void TakeMessage()
    {
        if (TryTake(_count, 1))
            return;

        throw TokenBucket.Exceeded(
            "messages",
            options.MessagesBurst,
            options.MessagesPerSecond,
            $"{nameof(PresenceHubOptions.MessagesBurst)}, {nameof(PresenceHubOptions.MessagesPerSecond)}"
        );
    }

    /// <inheritdoc cref="TakeMessage"/>
    public void TakeBytes(int bytes)
    {
        if (TryTake(_bytes, bytes))
            return;

        throw TokenBucket.Exceeded(
            "message bytes",
            options.MessageBytesBurst,
            options.MessageBytesPerSecond,
            $"{nameof(PresenceHubOptions.MessageBytesBurst)}, {nameof(PresenceHubOptions.MessageBytesPerSecond)}"
        );
    }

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

    private bool TryTake(TokenBucket bucket, int count)
    {
        lock (bucket)
            return bucket.TryTake(time.GetElapsedTime(_began), count);
    }
}
