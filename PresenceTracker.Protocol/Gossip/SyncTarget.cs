using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// The contexts that a new node must reach before it is synced: the pointwise maximum of the contexts that synced peers had when they were
/// first read. It ignores their later changes, so that the target does not keep moving.
/// </summary>
/// <remarks>
/// A replica is the data that one run of one shard on one node writes. A context is the sequence number up to which a node has applied all
/// of a replica's operations.
/// </remarks>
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
    /// Raises the target to the latest version of the replica that the message's sender knew. The message omits presences
    /// that were updated after its range, so this node also needs those updates. Messages that begin at or above the target leave it alone.
    /// The first range of a replica can arrive before the replica is in the target.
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
