namespace PresenceTracker.Protocol.Reporting;

/// <summary>The periods in which a node reports more cautiously: after a failure, or after it has resent every presence.</summary>
/// <remarks>
/// A reporter is a node that sends events to a shared webhook or handler. During a repair, it corrects the events that it sent while
/// another reporter was unreachable. A time is stable once all reporters have received each other's writes up to it. That is only
/// established on demand, so opening a window requests it.
/// </remarks>
internal sealed class RecoveryWindows(ReportingOptions options, ReportingClock clock, Stability stability, FollowedKeys keys)
{
    private MonotonicTime _viewsMayDifferUntil;
    private MonotonicTime? _followsAllKeysUntil;

    /// <summary>The earliest time at which the latest repair can end; null if there has been none.</summary>
    public MonotonicTime? RepairEndsAt { get; private set; }

    /// <summary>When this node last reported every key that it lists.</summary>
    public MonotonicTime ReportedAllKeysAt { get; private set; }

    /// <summary>Whether another reporter may be reporting the same topics while it sees different presences.</summary>
    public bool MayViewsDiffer => clock.Now < _viewsMayDifferUntil;

    /// <summary>Whether this node may have sent events while another reporter was unreachable, and may not have caught up since.</summary>
    public bool IsRepairing => RepairEndsAt is { } end && (clock.Now < end || !stability.IsStableThrough(end + -options.SettleTime));

    /// <summary>Whether this node reports first joins and last leaves in all topics, because it has recently reported every key.</summary>
    public bool FollowsAllKeys => _followsAllKeysUntil is { } until && !stability.IsStableThrough(until);

    public void BeginRepair()
    {
        RepairEndsAt = clock.Now + options.SettleTime;
        AssumeViewsDiffer(options.SettleTime);
    }

    public void AssumeViewsDiffer(TimeSpan duration)
    {
        // Another reporter may also have reported any of these keys, so their next events need IDs that it cannot have used.
        if (!MayViewsDiffer)
            keys.Dispute(since: 0);
        if (clock.Now + duration > _viewsMayDifferUntil)
            _viewsMayDifferUntil = clock.Now + duration;
        stability.KeepAdvancing(clock.Now);
    }

    /// <summary>Call this after reporting every key. Unlike <see cref="KeepFollowingAllKeys"/>, it also records that time.</summary>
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
