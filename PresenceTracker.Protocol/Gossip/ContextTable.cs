using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Stores this node's context for each live replica, and the hashes that compare these contexts with a peer's. A replica is the data that
/// one run of one shard on one node writes. Its context is the sequence number up to which this node has applied all of its operations.
/// </summary>
/// <remarks>
/// The hash of a set is the XOR of its members' hashes, so an update costs two hashes whatever the number of replicas. A context of zero
/// is not a member, so a node that has just learned of an empty replica has the same hash as a node that has not.
/// </remarks>
internal sealed class ContextTable(int shardCount)
{
    // Sorted arrays instead of a tree: hashing iterates over all entries, and replicas are rarely added or removed.
    private readonly SortedList<ReplicaId, Entry> _entries = [];

    // By shard. These are part of the digests, but have no position, so they are never pulled or served.
    private readonly SortedList<int, KeyValuePair<ReplicaId, Entry>> _orphaned = [];

    /// <summary>The hash over all contexts.</summary>
    public ulong Root { get; private set; }

    /// <summary>The replicas with a context above zero, in replica order, and then the orphaned ones.</summary>
    public IEnumerable<(ReplicaContext Member, ulong AddressHash)> Members =>
        from pair in Digested
        where pair.Value.Position.Context > 0
        select (new ReplicaContext(pair.Key, pair.Value.Position.Context), pair.Value.AddressHash);

    private IEnumerable<KeyValuePair<ReplicaId, Entry>> Digested => _orphaned.Count == 0 ? _entries : _entries.Concat(_orphaned.Values);

    /// <summary>Whether the table has a replica from a later epoch (run) of the same shard of the same node.</summary>
    public bool HasLaterEpoch(ReplicaId replica)
    {
        for (var i = FirstOf(replica.Node); i < _entries.Count && _entries.GetKeyAtIndex(i) is var held && held.Node == replica.Node; i++)
        {
            if (held.Shard == replica.Shard && held.Epoch > replica.Epoch)
                return true;
        }

        return false;
    }

    /// <summary>The replica's context, and the progress of any snapshot that is being received. Null if it is not in the table.</summary>
    public PullPosition? PositionOf(ReplicaId replica) => _entries.TryGetValue(replica, out var entry) ? entry.Position : null;

    public void Add(ReplicaId replica, PullPosition position)
    {
        if (replica.Shard < 0 || replica.Shard >= shardCount)
        {
            throw new InvariantViolationException($"The shard of {replica} is out of range for {shardCount} shards.");
        }

        Remove(replica);
        var entry = new Entry(StableHash.Of(replica.Node.Address));
        _entries.Add(replica, entry);
        Set(replica, entry, position);
    }

    /// <returns>Whether the position changed. False if the replica is not held.</returns>
    public bool Move(ReplicaId replica, PullPosition position)
    {
        if (!_entries.TryGetValue(replica, out var entry) || entry.Position == position)
        {
            return false;
        }

        Set(replica, entry, position);
        return true;
    }

    /// <summary>
    /// Records that a shard has sent a peer the replica's operations up to <c>asOf</c>. For this node's own replica, that can exceed the
    /// context here, because the shard reports its progress only when it flushes a batch, but answers peers at any time.
    /// </summary>
    public void RecordServed(ReplicaId replica, ulong asOf)
    {
        if (_entries.TryGetValue(replica, out var entry))
        {
            entry.ServedUpTo = Math.Max(entry.ServedUpTo, asOf);
        }
    }

    /// <summary>Whether a peer can have reached this context of this node's own replica: it was flushed or served here.</summary>
    public bool IsPlausible(ReplicaId own, ulong context) =>
        !_entries.TryGetValue(own, out var entry) || context <= Math.Max(entry.Position.Context, entry.ServedUpTo);

    public bool Remove(ReplicaId replica)
    {
        if (!_entries.Remove(replica, out var entry))
        {
            return false;
        }

        Root ^= entry.Hash;
        return true;
    }

    /// <summary>
    /// Makes digests name a lost node's replica, because the shard still lists its leases. <see cref="SyncTarget"/> then keeps a starting
    /// peer waiting. The context is the lowest that a digest can carry, because this node no longer serves the replica.
    /// </summary>
    /// <param name="replica">Null once the shard has no leases that await adoption.</param>
    public void SetOrphaned(int shard, ReplicaId? replica)
    {
        if (_orphaned.Remove(shard, out var previous))
            Root ^= previous.Value.Hash;
        if (replica is null)
            return;

        var entry = new Entry(StableHash.Of(replica.Node.Address));
        _orphaned.Add(shard, new(replica, entry));
        Set(replica, entry, new PullPosition(Context: 1, SnapshotReceivedTo: 0, SnapshotVersion: 0));
    }

    /// <summary>Splits <see cref="Root"/> into buckets by shard and address, so that peers can find where their contexts differ.</summary>
    public ulong[] BucketHashes(BucketGrid grid)
    {
        var hashes = new ulong[grid.Count];
        foreach (var (replica, entry) in Digested)
        {
            hashes[grid.IndexOf(replica.Shard, entry.AddressHash)] ^= entry.Hash;
        }

        return hashes;
    }

    private int FirstOf(NodeId node)
    {
        var (low, high) = (0, _entries.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _entries.GetKeyAtIndex(middle).Node.CompareTo(node) < 0 ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private void Set(ReplicaId replica, Entry entry, PullPosition position)
    {
        Root ^= entry.Hash;
        entry.Position = position;
        entry.Hash = position.Context == 0 ? 0 : HashOf(replica, entry.AddressHash, position.Context);
        Root ^= entry.Hash;
    }

    private static ulong HashOf(ReplicaId replica, ulong addressHash, ulong context) =>
        StableHash.Of(
            addressHash,
            replica.Node.Incarnation.Counter,
            replica.Node.Incarnation.ProcessId,
            (ulong)replica.Shard,
            (ulong)replica.Epoch,
            context
        );

    private sealed class Entry(ulong addressHash)
    {
        public ulong AddressHash { get; } = addressHash;

        public PullPosition Position { get; set; }

        public ulong ServedUpTo { get; set; }

        public ulong Hash { get; set; }
    }
}
