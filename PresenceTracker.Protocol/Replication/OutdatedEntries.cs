using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Replication;

/// <summary>Notices when the peers' copies of all local leases may lack what an adopter needs, so that they are published again.</summary>
internal sealed class OutdatedEntries(LeaseClock clock)
{
    // A node of this release drops the timing of the leases that it passes on.
    private const uint ReleaseWithoutTiming = 14;

    // Far below what matters to the expiry of a long lease, and above the steps with which clocks follow each other.
    private static readonly TimeSpan ClockStepMax = TimeSpan.FromSeconds(2);

    private readonly SortedSet<ulong> _olderPeers = [];

    // Null before the first peer. Until then, presences carry only lower bounds of their stamps.
    private (LeaseStamp Stamp, MonotonicTime At)? _reading;

    /// <returns>True at the first peer, after the lease clock has stepped to meet a peer's, and when the last older peer is gone.</returns>
    public bool AreCausedBy(MembershipEffect effect, MonotonicTime now)
    {
        if (effect is MembershipEffect.NodeRemoved(var removed, _))
            return _olderPeers.Remove(removed.Incarnation.ProcessId) && _olderPeers.Count == 0;
        if (effect is not MembershipEffect.NodeLive(var record))
            return false;

        if (record.Release <= ReleaseWithoutTiming)
            _olderPeers.Add(record.Node.Incarnation.ProcessId);

        var stamp = clock.Next();
        var hasStepped = _reading is not var (before, at) || stamp - before - (now - at) > ClockStepMax;
        _reading = (stamp, now);
        return hasStepped;
    }
}
