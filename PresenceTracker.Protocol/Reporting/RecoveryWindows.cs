namespace PresenceTracker.Protocol.Reporting;

/// <summary>The periods in which a node reports more cautiously: after a failure, or after it has resent every presence.</summary>
/// <remarks>
/// A reporter is a node that sends events to a shared webhook or handler. During a repair, it corrects the events that it sent while
/// another reporter was unreachable.
/// </remarks>
internal sealed class RecoveryWindows(ReportingOptions options, ReportingClock clock, Stability stability, FollowedKeys keys)
{
    private MonotonicTime _unsettledUntil;
    private MonotonicTime? _followsAllKeysUntil;

    /// <summary>The earliest time at which the latest repair can end; null if there has been none.</summary>
    public MonotonicTime? RepairEndsAt { get; private set; }

    /// <summary>Whether another reporter may be reporting the same topics while it sees different presences.</summary>
    public bool IsUnsettled => clock.Now < _unsettledUntil;

    /// <summary>Whether this node may have sent events while another reporter was unreachable, and may not have caught up since.</summary>
    public bool IsRepairing => RepairEndsAt is { } end && (clock.Now < end || !stability.Covers(end + -options.SettleTime));

    /// <summary>Whether this node reports first joins and last leaves in all topics, because it has recently reported every key.</summary>
    public bool FollowsAllKeys => _followsAllKeysUntil is { } until && !stability.Covers(until);

    public void BeginRepair()
    {
        RepairEndsAt = clock.Now + options.SettleTime;
        MarkUnsettled(options.SettleTime);
    }

    public void MarkUnsettled(TimeSpan duration)
    {
        if (!IsUnsettled)
            keys.Dispute(since: 0);
        if (clock.Now + duration > _unsettledUntil)
            _unsettledUntil = clock.Now + duration;
        stability.KeepBarriersRunning(clock.Now);
    }

    public void FollowAllKeys(TimeSpan duration)
    {
        if (!(_followsAllKeysUntil > clock.Now + duration))
            _followsAllKeysUntil = clock.Now + duration;
        stability.KeepBarriersRunning(clock.Now);
    }
}
