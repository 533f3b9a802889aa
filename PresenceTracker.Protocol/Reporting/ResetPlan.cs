namespace PresenceTracker.Protocol.Reporting;

/// <summary>Tracks a reset that this node must send, from planning it until the joins that follow it are delivered.</summary>
/// <remarks>
/// A reset tells the webhook or handler to discard earlier reports, and a join for every current presence follows it. It is planned, then
/// in flight (<see cref="TakeDue"/>), then complete, and is pending throughout, until <see cref="ClearIfDelivered"/>. Each reporter (a node
/// that sends to that webhook or handler) announces <see cref="PendingSince"/> to the others as <c>ResetBefore</c>.
/// </remarks>
internal sealed class ResetPlan(ReportingClock clock)
{
    private (MonotonicTime Due, ResetCause Cause, bool IsRetry)? _planned;
    private MonotonicTime? _joinsQueuedAt;

    /// <summary>Since when a reset is pending, in Unix milliseconds; null if none is.</summary>
    public long? PendingSince { get; private set; }

    public ReportingEffect.SendReset? InFlight { get; private set; }

    public bool WasEverPlanned { get; private set; }

    /// <summary>The time of the latest reset that this node has sent or seen announced, in Unix milliseconds.</summary>
    public long? Latest { get; private set; }

    public void Plan(ResetCause cause) => Plan(cause, ReportingOptions.ResetDelay, clock.UnixNow, isRetry: false);

    /// <summary>Keeps <see cref="PendingSince"/>, so that a node that cannot deliver does not cancel the resets of the others.</summary>
    public void PlanRetry(ResetCause cause) => Plan(cause, ReportingOptions.RetryInterval, PendingSince ?? clock.UnixNow, isRetry: true);

    /// <summary>Returns the reset that the first reporter of a cluster sends without a delay.</summary>
    public ReportingEffect.SendReset TakeFirst()
    {
        Plan(ResetCause.FirstReporter, TimeSpan.Zero, clock.UnixNow - 1, isRetry: false);
        return TakeDue()!;
    }

    /// <summary>Cancels our plan if another node plans a later reset. If that node stops before sending it, we plan again.</summary>
    public void Observe(Reporter other, NodeId self)
    {
        if (other.Status.ResetBefore is not { } theirs)
            return;

        if (Latest is null || theirs > Latest)
            Latest = theirs;
        if (theirs > PendingSince || (theirs == PendingSince && other.Node.CompareTo(self) > 0))
            _planned = null;
    }

    public ReportingEffect.SendReset? TakeDue()
    {
        if (InFlight is not null || _planned is not var (due, cause, isRetry) || due > clock.Now)
            return null;

        // The joins that follow must be later than the reset, also in milliseconds.
        var before = clock.UnixNow - 1;
        (_planned, Latest) = (null, before);
        return InFlight = new ReportingEffect.SendReset(before, cause, isRetry);
    }

    public ReportingEffect.SendReset Complete()
    {
        var reset = InFlight ?? throw new InvariantViolationException("No reset is in flight.");
        (InFlight, _joinsQueuedAt) = (null, clock.Now);
        return reset;
    }

    /// <param name="oldestUndelivered">When the oldest undelivered event happened. If null or after the joins, they are delivered.</param>
    public void ClearIfDelivered(MonotonicTime? oldestUndelivered)
    {
        if (_planned is null && InFlight is null && !(oldestUndelivered <= _joinsQueuedAt))
            (PendingSince, _joinsQueuedAt) = (null, null);
    }

    private void Plan(ResetCause cause, TimeSpan delay, long pendingSince, bool isRetry) =>
        (_planned, PendingSince, WasEverPlanned) = ((clock.Now + delay, cause, isRetry), pendingSince, true);
}
