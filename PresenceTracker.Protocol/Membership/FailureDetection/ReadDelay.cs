namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>
/// Decides how much longer a stalled node waits before it takes silence for a failure. A node is stalled while it reads its connections
/// late, because of a blocked or saturated thread pool, or a pause. A missing answer may then be in its receive buffer. Not thread-safe.
/// </summary>
internal sealed class ReadDelay
{
    /// <summary>The shortest delay that counts as a stall. It is just below the default probe timeout.</summary>
    public static readonly TimeSpan Min = TimeSpan.FromMilliseconds(400);

    /// <summary>A node that has read nothing for this long counts as failed.</summary>
    public static readonly TimeSpan Max = TimeSpan.FromSeconds(30);

    // A message can wait for the thread pool several times, as it does on its way from Redis.
    private const int WaitsPerMessage = 4;

    // After a stall, the node has this long to read its backlog.
    private static readonly TimeSpan CatchUpTime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMilliseconds(500);

    private TimeSpan _peak;
    private MonotonicTime _peakAt;
    private MonotonicTime _recordedAt;

    /// <summary>Call it several times per second during a stall.</summary>
    public void Record(TimeSpan delay, MonotonicTime now)
    {
        // Each measurement starts at zero, so a peak stands until the next one has had the time to reach it.
        if (delay >= _peak || now - _peakAt > _peak + CatchUpTime || now - _recordedAt > CatchUpTime)
            (_peak, _peakAt) = (delay, now);
        _recordedAt = now;
    }

    /// <summary>The time to add to a timeout for another node: zero without a stall, and at most <see cref="Max"/>.</summary>
    public TimeSpan Allowance(MonotonicTime now) =>
        now - _recordedAt > CatchUpTime ? TimeSpan.Zero : TimeSpan.FromTicks(Math.Min(WaitsPerMessage * _peak.Ticks, Max.Ticks));

    /// <summary>The time up to which this node has read what arrived. Only earlier deadlines have passed.</summary>
    internal MonotonicTime ReadUntil(MonotonicTime now) => now + -Allowance(now);

    /// <summary>How long to wait before a deadline is compared with <see cref="ReadUntil"/>.</summary>
    internal TimeSpan UntilCheck(MonotonicTime deadline, MonotonicTime now) =>
        deadline > now ? deadline - now
        : Postpones(deadline, now) ? RecheckInterval
        : TimeSpan.Zero;

    /// <summary>Whether a message that arrived by the deadline may still be unread.</summary>
    internal bool Postpones(MonotonicTime deadline, MonotonicTime now) => Allowance(now) is { Ticks: > 0 } extra && now < deadline + extra;
}
