using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Repairs the invisible presences that a rolling upgrade loses. A node of release 0.3 or earlier does not store them, so a node that
/// catches up from it lacks them too, and gossip cannot detect that, because it compares only sequence numbers. While such a node is a
/// member, and once more after the last one is removed, this class rewrites the local invisible presences unchanged, so that they replicate
/// again.
/// </summary>
/// <remarks>A dot is the sequence number of the operation that last wrote a presence.</remarks>
internal sealed class InvisibleRepublisher(PresenceSet set, TokenSource tokens)
{
    // With eight shards, a node republishes 10,000 presences in 13 s.
    private const int PresencesPerInterval = 100;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly SortedSet<NodeId> _earlierReleaseNodes = [];
    private ulong _lastDotAtRemoval;
    private ulong? _timer;

    /// <summary>The highest dot that may have passed through a node of an earlier release.</summary>
    private ulong LastDotAtRisk => _earlierReleaseNodes.Count > 0 ? set.Context : _lastDotAtRemoval;

    public void OnMembershipChanged(MembershipEffect effect)
    {
        switch (effect)
        {
            case MembershipEffect.NodeLive({ StoresInvisible: false } record):
                _earlierReleaseNodes.Add(record.Node);
                break;
            case MembershipEffect.NodeRenamed(var old, var record) when _earlierReleaseNodes.Remove(old):
                _earlierReleaseNodes.Add(record.Node);
                break;
            case MembershipEffect.NodeRemoved(var node, _) when _earlierReleaseNodes.Remove(node):
                _lastDotAtRemoval = set.Context;
                break;
        }
    }

    public void ScheduleIfNeeded(List<ReplicationEffect> effects)
    {
        if (_timer is null && set.OldestLocalInvisible is { } oldest && oldest.Dot <= LastDotAtRisk)
        {
            _timer = tokens.Next();
            effects.Add(new ReplicationEffect.ScheduleTimer(new ReplicationTimer.RepublishDue(_timer.Value), Interval));
        }
    }

    public void TimerFired(ulong token)
    {
        if (token != _timer)
            return;

        _timer = null;
        var lastDot = LastDotAtRisk;
        for (var count = 0; count < PresencesPerInterval && set.OldestLocalInvisible is { } oldest && oldest.Dot <= lastDot; count++)
            set.Refresh(oldest.Id, oldest.Ref);
    }
}
