using System.Diagnostics.CodeAnalysis;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>The rate limits of one connection. At a limit, they throw a <see cref="LimitExceededException"/>. Thread-safe.</summary>
internal sealed class SessionLimits(PresenceHubOptions options, TimeProvider time)
{
    // One call can request the user counts of many topics, and each is authorized. Their rate limit is this multiple of that for calls.
    private const int CountedTopicsPerCall = 100;
    private const string CallOptions = $"{nameof(PresenceHubOptions.CallsBurst)}, {nameof(PresenceHubOptions.CallsPerSecond)}";

    private readonly Lock _gate = new();
    private readonly long _began = time.GetTimestamp();
    private TokenBucket? _calls;
    private TokenBucket? _countedTopics;
    private MessageRateLimiter? _messages;

    public static void CheckCount(string limit, long count, int max, string option)
    {
        if (count > max)
            throw new LimitExceededException(limit, $"{count}", $"at most {max}", option) { Code = PresenceErrorCode.LimitExceeded };
    }

    /// <summary>Counts a rate-limited call of the client, such as a join, a request for a list, or a new access token.</summary>
    public void TakeCall() => Take(ref _calls, "calls of a connection", scale: 1, count: 1);

    public void TakeCountedTopics(int count) => Take(ref _countedTopics, "topics in new counts views", CountedTopicsPerCall, count);

    public void TakeMessage(int bytes, TimeSpan delay)
    {
        if (_messages is null)
            Interlocked.CompareExchange(ref _messages, new MessageRateLimiter(options, time), null);
        _messages.TakeMessage(delay);
        _messages.TakeBytes(bytes, delay);
    }

    /// <summary>Takes from one of the connection's buckets, without throwing.</summary>
    public bool TryTake([NotNull] ref TokenBucket? bucket, int burst, double perSecond, int count = 1)
    {
        lock (_gate)
            return (bucket ??= new(burst, perSecond)).TryTake(time.GetElapsedTime(_began), count);
    }

    private void Take(ref TokenBucket? bucket, string limit, int scale, int count)
    {
        var (burst, perSecond) = (int.CreateSaturating((long)scale * options.CallsBurst), scale * options.CallsPerSecond);
        if (!TryTake(ref bucket, burst, perSecond, count))
            throw bucket.Exceeded(limit, CallOptions);
    }
}
