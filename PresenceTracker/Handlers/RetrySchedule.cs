namespace PresenceTracker.Handlers;

/// <summary>Decides when a failed delivery to a webhook or handler is retried, and when it is dropped.</summary>
internal sealed class RetrySchedule(TimeProvider clock)
{
    /// <summary>For how long a delivery is retried while the receiver is unavailable.</summary>
    public static readonly TimeSpan RetryTime = TimeSpan.FromHours(1);

    public static readonly TimeSpan BackoffMin = TimeSpan.FromSeconds(0.5);

    // Short enough that a receiver is up to date within 30 seconds after it has recovered.
    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(10);

    // A receiver that rejects a batch is unlikely to accept it later, and other batches wait behind it.
    private static readonly TimeSpan RetryTimeIfRejected = TimeSpan.FromMinutes(1);

    private readonly long _began = clock.GetTimestamp();
    private long? _rejectedSince;
    private TimeSpan _backoff = BackoffMin;

    /// <summary>Shortens a backoff at random, because all nodes may have failed at the same moment.</summary>
    public static TimeSpan WithJitter(TimeSpan backoff) => backoff * (0.5 + (Random.Shared.NextDouble() / 2));

    /// <param name="isRejection">
    /// Whether a webhook rejected the request. The shorter retry time starts at the first rejection in a row, because a proxy may
    /// reject requests for a receiver that has just recovered.
    /// </param>
    /// <returns>How long to wait; null to drop the delivery.</returns>
    public TimeSpan? Next(bool isRejection)
    {
        _rejectedSince = isRejection ? _rejectedSince ?? clock.GetTimestamp() : null;
        var (since, retryTime) = _rejectedSince is { } rejected ? (rejected, RetryTimeIfRejected) : (_began, RetryTime);
        var wait = _backoff < BackoffMax ? _backoff : BackoffMax;
        _backoff = wait * 2;
        return clock.GetElapsedTime(since) + wait > retryTime ? null : wait;
    }
}
