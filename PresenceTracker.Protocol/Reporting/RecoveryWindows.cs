namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// A reporter is a node that sends presence events to a shared webhook or handler, which skips event IDs that it knows. Normally each topic
/// has one reporter. This class times three periods, which can overlap, in which this node cannot rely on that:
/// <c>IsRepairing</c>: another reporter is or was unreachable, so the events that this node sent may need correcting.
/// <c>MayViewsDiffer</c>: another may report the same topics but see different presences. Events get unique IDs, so that none is skipped.
/// <c>FollowsAllKeys</c>: this node reports the first join and last leave of each key (user) in every topic, not only in its own topics.
/// A time is stable once all reporters have each other's writes up to it. That is only established on request (<c>KeepAdvancing</c>).
/// </summary>
internal sealed class RecoveryWindows(ReportingOptions options, ReportingClock clock, Stability stability, FollowedKeys keys)
{
    private MonotonicTime _viewsMayDifferUntil;
    private MonotonicTime? _followsAllKeysUntil;

    /// <summary>The earliest time at which the latest repair can end; null if there has been none.</summary>
    public MonotonicTime? RepairEndsAt { get; private set; }

    /// <summary>The last <c>FollowAllKeys</c> call. <c>ReporterChoice</c> does not rely on leaves that others sent before it.</summary>
    public MonotonicTime FollowedAllKeysAt { get; private set; }

    public bool MayViewsDiffer => clock.Now < _viewsMayDifferUntil;

    /// <summary>Lasts <c>SettleTime</c> from the last <c>BeginRepair</c>, and until the time of that call is stable (see above).</summary>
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

    /// <summary>Call it when the other reporters cannot be relied on, as after this node has resent a join for every key.</summary>
    public void FollowAllKeys(TimeSpan duration)
    {
        KeepFollowingAllKeys(duration);
        FollowedAllKeysAt = clock.Now;
    }

    public void KeepFollowingAllKeys(TimeSpan duration)
    {
        if (!(_followsAllKeysUntil > clock.Now + duration))
            _followsAllKeysUntil = clock.Now + duration;
        stability.KeepAdvancing(clock.Now);
    }
}
