using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// How far a new node must catch up before it counts as synced. A replica is the data that one run (epoch) of one shard on one node writes,
/// and a node's context for it is the sequence number up to which the node has applied all its operations. For each replica, the target is
/// the highest context that a synced peer had when it was first read. Later changes are ignored, so that the target does not keep moving.
/// </summary>
internal sealed class SyncTarget(GossipState state)
{
    private readonly SortedDictionary<ReplicaId, (ulong Context, MonotonicTime ReadAt)> _missing = [];

    public void Add(ImmutableArray<ReplicaContext> read, MonotonicTime now)
    {
        foreach (var (replica, context) in read)
        {
            _missing[replica] = _missing.TryGetValue(replica, out var known) && known.Context > context ? known : (context, now);
        }
    }

    /// <summary>
    /// Call for a received range of a replica's operations, which starts after <c>From</c>. It omits the presences that were updated after
    /// the range, so the target rises to the latest version that its sender knew. A range that starts at or above the target is not needed
    /// to reach it, and leaves it alone. The first range (<c>From</c> is 0) always counts, as the replica may not be in the target yet.
    /// </summary>
    public void Extend(ReplicaChanges changes, MonotonicTime now)
    {
        if (changes.From == 0 || changes.From < _missing.GetValueOrDefault(changes.Replica).Context)
            Add([new ReplicaContext(changes.Replica, changes.LatestVersion)], now);
    }

    public void Remove(ReplicaId replica) => _missing.Remove(replica);

    /// <summary>
    /// Whether this node has reached the target. It waits only briefly for a replica that it does not hold yet, because it may be unable to
    /// reach the replica's node. It waits longer for the replica of a peer, which will appear as soon as the local shard gets to it, unless
    /// the peer's shard has restarted and so replaced that replica.
    /// </summary>
    /// <param name="due">When to check again, if a timeout alone can make the result true. Otherwise null.</param>
    public bool IsReached(MonotonicTime now, out MonotonicTime? due)
    {
        due = null;
        var settled = new List<ReplicaId>();
        foreach (var (replica, (context, readAt)) in _missing)
        {
            var isInFlight = state.Peers.Get(replica.Node) is not null && !state.Contexts.HasLaterEpoch(replica);
            var waitsUntil = readAt + (isInFlight ? state.Options.LongSyncTimeout : state.Options.ShortSyncTimeout);
            var reached = state.Contexts.PositionOf(replica)?.Context;
            if (reached is null ? now >= waitsUntil : reached >= context)
            {
                settled.Add(replica);
            }
            else if (reached is not null)
            {
                // One lagging replica decides the result. This method runs after every context change, so it stops here instead of
                // scanning the whole target.
                due = null;
                break;
            }
            else if (due is null || waitsUntil < due)
            {
                due = waitsUntil;
            }
        }

        settled.ForEach(Remove);
        return _missing.Count == 0;
    }
}
