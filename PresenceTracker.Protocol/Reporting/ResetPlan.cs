namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Tracks this node's reset: an order to a webhook or handler to discard earlier events, followed by a join for every current presence.
/// A reset is planned (waits for a delay), then in flight (<see cref="TakeDue"/>), then complete, while its joins are delivered. It is
/// pending in all three stages, and the next one can be planned during the last two. Each reporter (a node that sends to the same receiver)
/// announces <see cref="PendingSince"/> in its status. One reset serves all reporters, so a later plan cancels an earlier one.
/// </summary>
internal sealed class ResetPlan(ReportingClock clock)
{
    private (MonotonicTime Due, ResetCause Cause, bool IsRetry)? _planned;
    private MonotonicTime? _joinsQueuedAt;

    /// <summary>Since when a reset is pending, in Unix milliseconds; null if none is.</summary>
    public long? PendingSince { get; private set; }

    public ReportingEffect.SendReset? InFlight { get; private set; }

    public bool WasEverPlanned { get; private set; }

    /// <summary>The latest reset sent or seen announced, in Unix milliseconds. Callers use it to find joins that it discarded.</summary>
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
        if (other.Status.ResetPendingSince is not { } theirs)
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

    /// <summary>Ends the pending state once no reset is planned or in flight, and all events up to its joins are delivered.</summary>
    public void ClearIfDelivered(MonotonicTime? oldestUndelivered)
    {
        if (_planned is null && InFlight is null && !(oldestUndelivered <= _joinsQueuedAt))
            (PendingSince, _joinsQueuedAt) = (null, null);
    }

    private void Plan(ResetCause cause, TimeSpan delay, long pendingSince, bool isRetry) =>
        (_planned, PendingSince, WasEverPlanned) = ((clock.Now + delay, cause, isRetry), pendingSince, true);
}
