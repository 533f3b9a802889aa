using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// How far a new node must catch up before it counts as synced. A replica is the data that one run (epoch) of one shard on one node writes,
/// and a node's context for it is the sequence number up to which the node has applied all its operations. For each replica, the target is
/// the highest context that a synced peer had when it was first read. Later changes are ignored, so that the target does not keep moving,
/// except while the peers list presences that this node cannot get.
/// </summary>
internal sealed class SyncTarget(GossipState state)
{
    private readonly SortedDictionary<ReplicaId, (ulong Context, MonotonicTime ReadAt)> _missing = [];
    private MonotonicTime? _followsUntil;

    public void Add(ImmutableArray<ReplicaContext> read, MonotonicTime now)
    {
        foreach (var (replica, context) in read)
            _missing[replica] = (Math.Max(context, _missing.GetValueOrDefault(replica).Context), now);
    }

    /// <summary>
    /// Call for all contexts that a synced peer sends. A node that this one has not met may have crashed. The peers name its replicas until
    /// they have detected that and adopted its leases, so the target follows them until then. Without those leases, this node would take a
    /// renewal for a first track, and reveal an invisible user.
    /// </summary>
    public void Follow(ImmutableArray<ReplicaContext> contexts, MonotonicTime now)
    {
        var recent = _missing.Where(missing => now < missing.Value.ReadAt + state.Options.ShortSyncTimeout).Select(missing => missing.Key);
        var named = contexts.Select(entry => entry.Replica).Concat(recent);
        if (!named.Any(IsOfUnknownNode))
            return;

        _followsUntil ??= now + GossipOptions.UnknownNodeTimeout;
        if (now < _followsUntil)
            Add(contexts, now);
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
    /// Whether this node has reached the target. It gives up on a replica that it does not hold soon after the target last read it. It
    /// waits longer for the replica of a peer, which will appear as soon as the local shard gets to it, unless the peer's shard has
    /// restarted and so replaced that replica.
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

    private bool IsOfUnknownNode(ReplicaId replica) =>
        !state.Owns(replica) && state.Peers.Get(replica.Node) is null && state.Contexts.PositionOf(replica) is null;
}
