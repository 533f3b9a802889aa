using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>Waits until this node and all peers that are up have applied a replica up to a sequence.</summary>
internal sealed class ReplicationWaits(HandoverPeers peers)
{
    // A stalled peer stays up for 30 s, which is longer than a shutdown may take.
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(3);

    private readonly List<ReplicationWait> _waits = [];
    private readonly LookupTable<(NodeId Peer, ReplicaId Replica), ulong> _contexts = new();

    public bool IsEmpty => _waits.Count == 0;

    public void Add(ReplicationWait wait) => _waits.Add(wait);

    public bool Contains(ReplicationWait wait) => _waits.Contains(wait);

    public void OnProgress(NodeId from, HandoverMessage.Progress progress)
    {
        if (_waits.Exists(wait => wait.Replica == progress.Replica))
            _contexts[(from, progress.Replica)] = progress.Context;
    }

    /// <summary>Removes and returns the waits that are over, and asks the peers about the others.</summary>
    public List<ReplicationWait> Poll(PresenceSet set, MonotonicTime now, IPartContext context)
    {
        var up = peers.Up.ToList();
        var over = _waits.FindAll(IsOver);
        _waits.RemoveAll(over.Contains);
        foreach (var latest in Enumerable.Reverse(_waits).DistinctBy(wait => wait.Replica))
        {
            foreach (var peer in up.Where(peer => !HasApplied(peer.Node, latest)))
                HandoverPeers.Send(peer.Node, new HandoverMessage.ProgressRequest(latest.Replica), context);
        }

        return over;

        bool IsOver(ReplicationWait wait) =>
            now - wait.Since >= WaitMax
            || (wait.Replica != set.Self && !up.Exists(peer => peer.ReplicaOf(set.Self.Shard) == wait.Replica))
            || (set.PositionOf(wait.Replica)?.Context >= wait.Context && up.TrueForAll(peer => HasApplied(peer.Node, wait)));
    }

    private bool HasApplied(NodeId peer, ReplicationWait wait) =>
        _contexts.TryGet((peer, wait.Replica), out var context) && context >= wait.Context;
}

/// <param name="Leases">The leases that this node can release afterwards.</param>
internal sealed record ReplicationWait(ReplicaId Replica, ulong Context, MonotonicTime Since, List<PresenceId> Leases)
{
    /// <summary>The token of the offer that had those leases.</summary>
    public ulong Offer { get; init; }
}
