namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Decides when the receiver (a shared webhook or handler) needs a <em>reset</em>: it discards its state, and a join for every presence
/// follows. That is the fallback when it may have keys (users) wrong, and no reporter (a node that sends to it) knows which ones. Only the
/// reset of a cluster's <see cref="FirstReporter"/> is decided elsewhere. <see cref="ResetPlan"/> times the reset, and picks its sender.
/// </summary>
internal sealed class ResetRules(
    ReportingOptions options,
    ReportingClock clock,
    ReporterTable reporters,
    ViewComparison views,
    FollowedKeys keys,
    RecoveryWindows recovery,
    ResetPlan reset
)
{
    /// <summary>If an earlier instance in this process has crashed, its queued events are lost.</summary>
    public void OnStarted()
    {
        if (options.Restarts > 0)
            reset.Plan(ResetCause.BacklogLost);
    }

    /// <summary>
    /// After a jump forward, the time of an earlier reset was too early to void all reports, so it must be repeated. That does not apply
    /// if this node is new, has planned no reset, and only adopts the clock of the older reporters.
    /// </summary>
    public void OnClockJumped(Reporter faster, long milliseconds)
    {
        if (milliseconds > ReportingClock.ToleranceMilliseconds && (!faster.IsOlder || reset.WasEverPlanned))
            reset.Plan(ResetCause.ClockSkew);
    }

    /// <summary>A reset drops the users on both sides of a partition, but its joins restore only those on the sender's side.</summary>
    /// <param name="previous">Null if the reporter was unknown.</param>
    /// <param name="partitionedSince">The earliest time at which it may have become unreachable; null if it was unknown.</param>
    public void OnAppeared(Reporter reporter, ReporterState? previous, MonotonicTime? partitionedSince)
    {
        var missingFor = clock.Now - reporter.SuspectedSince;
        var missedReset = previous is null ? reporter.StartedAtUnix < reset.Latest : clock.Age(reset.Latest) < missingFor;
        if (missedReset || previous is ReporterState.WrittenOff or ReporterState.Ended)
            reset.Plan(ResetCause.ClustersMerged);
        else if (keys.LastEvictedAt >= partitionedSince) // A key that was evicted for lack of memory cannot be corrected.
            reset.Plan(ResetCause.TooManyKeys);
    }

    /// <summary>After a graceful stop, this node's copies of the reporter's events cannot replace what only that reporter knew.</summary>
    public void OnStopped(Reporter reporter, bool hasAllCopies)
    {
        // The last older reporter may have known a failed node that this one never met, and whose users no node has reported as gone.
        var mayKnowOtherNodes = reporter.IsOlder && !reporters.Listed.Any(other => other.IsOlder) && !views.HasAgreedWithOlder;
        var hasUncopiedEvents = mayKnowOtherNodes || !hasAllCopies || reporter.BacklogSince < reporters.StartedAt;
        if (hasUncopiedEvents || reporter.Status.IsRepairing || reporter.Status.ResetPendingSince is not null)
            reset.Plan(ResetCause.BacklogLost);

        // A reporter waits until the others have its stop notice. If that was lost, so were its last changes.
        if (!reporter.Status.IsStopping)
            reset.Plan(ResetCause.ReporterLost);
    }

    /// <summary>A stopped reporter has put a key online that this node does not know (see <see cref="HandoverCheck"/>).</summary>
    public void OnHandoverFailed() => reset.Plan(ResetCause.ReporterLost);

    /// <summary>A reporter has crashed or is written off. It may have reported changes that it never replicated.</summary>
    public void OnLost() => reset.Plan(ResetCause.ReporterLost);

    /// <summary>The keys of failed batches have exceeded the memory limit, and will not be retried.</summary>
    public void OnDroppedKeysEvicted() => reset.Plan(ResetCause.TooManyKeys);

    /// <summary>A followed key was evicted for lack of memory. That needs a reset only if the receiver may have it wrong.</summary>
    public void OnFollowedKeyEvicted(string topic, bool neededCorrection, bool wasDisputed)
    {
        // While this node follows all keys, it reports this key's next change itself, even though it has evicted the key.
        var mayOwnerOmitChange = !recovery.FollowsAllKeys && reporters.IsOwnerCoalescing(topic);

        // Until a new reporter has caught up, both report its topics.
        var mayBeReportedTwice = wasDisputed && reporters.Listed.Any(reporter => !reporter.IsCaughtUp);

        // While a reporter is still missing, the reset can wait until it returns or is written off.
        var isRepairing = recovery.IsRepairing && !reporters.IsAnyMissing;
        if (neededCorrection || mayOwnerOmitChange || mayBeReportedTwice || isRepairing)
            reset.Plan(ResetCause.TooManyKeys);
    }
}
