namespace PresenceTracker.Protocol.Reporting;

/// <summary>Tracks a reset that this node must send, from planning it until the joins that follow it are delivered.</summary>
/// <remarks>A reset tells the webhook or handler to discard earlier reports. A join for every current presence follows it.</remarks>
internal sealed class ResetPlan
{
    private (MonotonicTime Due, ResetCause Cause, bool IsRetry)? _planned;
    private MonotonicTime? _joinsQueuedAt;

    /// <summary>Since when a reset is pending, in Unix milliseconds; null if none is.</summary>
    public long? PendingSince { get; private set; }

    public ReportingEffect.SendReset? InFlight { get; private set; }

    /// <summary>Whether this node has ever planned a reset.</summary>
    public bool WasEverPlanned { get; private set; }

    /// <summary>The time of the latest reset that this node has sent or seen announced, in Unix milliseconds.</summary>
    public long? Latest { get; private set; }

    /// <param name="isRetry">A retry keeps its time, so that a node that cannot deliver does not cancel the resets of the others.</param>
    public void Plan(ResetCause cause, MonotonicTime due, long unixNow, bool isRetry = false) =>
        (_planned, PendingSince, WasEverPlanned) = ((due, cause, isRetry), (isRetry ? PendingSince : null) ?? unixNow, true);

    /// <summary>
    /// Cancels the planned reset if another node plans a later one. If that node ends first, its status makes this node plan again.
    /// </summary>
    public void Observe(Reporter other, NodeId self)
    {
        if (other.Status.ResetBefore is not { } theirs)
            return;

        if (Latest is null || theirs > Latest)
            Latest = theirs;
        if (theirs > PendingSince || (theirs == PendingSince && other.Node.CompareTo(self) > 0))
            _planned = null;
    }

    /// <returns>Null unless a reset is due.</returns>
    public ReportingEffect.SendReset? TakeDue(MonotonicTime now, long before)
    {
        if (InFlight is not null || _planned is not var (due, cause, isRetry) || due > now)
            return null;

        (_planned, Latest) = (null, before);
        return InFlight = new ReportingEffect.SendReset(before, cause, isRetry);
    }

    public void Complete(MonotonicTime now) => (InFlight, _joinsQueuedAt) = (null, now);

    /// <param name="oldestUndelivered">When the oldest undelivered event happened.</param>
    public void ClearIfDelivered(MonotonicTime? oldestUndelivered)
    {
        if (_planned is null && InFlight is null && !(oldestUndelivered <= _joinsQueuedAt))
            (PendingSince, _joinsQueuedAt) = (null, null);
    }
}
