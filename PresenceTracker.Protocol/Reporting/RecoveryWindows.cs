namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Tracks three periods in which a reporter (a node that sends presence events to a shared webhook or handler) takes extra care. Normally
/// each topic has one reporter, and the receiver skips event IDs that it knows. While repairing, this node corrects what it sent when
/// another reporter was unreachable. While views may differ, it uses unique IDs, so that no event is skipped. While it follows all keys, it
/// reports first joins and last leaves in every topic. The first and the last period end only at a stable time: one up to which all
/// reporters have received each other's writes. That is only established on demand, by <c>KeepAdvancing</c>.
/// </summary>
internal sealed class RecoveryWindows(ReportingOptions options, ReportingClock clock, Stability stability, FollowedKeys keys)
{
    private MonotonicTime _viewsMayDifferUntil;
    private MonotonicTime? _followsAllKeysUntil;

    /// <summary>The earliest time at which the latest repair can end; null if there has been none.</summary>
    public MonotonicTime? RepairEndsAt { get; private set; }

    public MonotonicTime ReportedAllKeysAt { get; private set; }

    /// <summary>Whether another reporter may be reporting the same topics while it sees different presences.</summary>
    public bool MayViewsDiffer => clock.Now < _viewsMayDifferUntil;

    /// <summary>Whether this node may have sent events while another reporter was unreachable, and may not have caught up since.</summary>
    public bool IsRepairing => RepairEndsAt is { } end && (clock.Now < end || !stability.IsStableThrough(end + -options.SettleTime));

    public bool FollowsAllKeys => _followsAllKeysUntil is { } until && !stability.IsStableThrough(until);

    public void BeginRepair()
    {
        RepairEndsAt = clock.Now + options.SettleTime;
        AssumeViewsDiffer(options.SettleTime);
    }

    public void AssumeViewsDiffer(TimeSpan duration)
    {
        // Another reporter may also have reported the recently reported keys. Mark them all, so that their next events get unique IDs.
        if (!MayViewsDiffer)
            keys.Dispute(since: 0);
        if (clock.Now + duration > _viewsMayDifferUntil)
            _viewsMayDifferUntil = clock.Now + duration;
        stability.KeepAdvancing(clock.Now);
    }

    /// <summary>Begins to follow all keys, for example after this node has sent a join for each, and must also send their leaves.</summary>
    public void FollowAllKeys(TimeSpan duration)
    {
        KeepFollowingAllKeys(duration);
        ReportedAllKeysAt = clock.Now;
    }

    public void KeepFollowingAllKeys(TimeSpan duration)
    {
        if (!(_followsAllKeysUntil > clock.Now + duration))
            _followsAllKeysUntil = clock.Now + duration;
        stability.KeepAdvancing(clock.Now);
    }
}
