namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Reads all contexts of a peer, over as many messages as it takes. Contexts are compared in groups, called buckets. Buckets with equal
/// hashes hold the same contexts as ours. The other buckets are read page by page.
/// </summary>
/// <remarks>A context is the sequence number up to which a node has applied all of a replica's operations.</remarks>
internal sealed class DigestReading
{
    private readonly SortedDictionary<ReplicaId, ulong> _contexts = [];
    private SortedSet<int>? _unread;

    // How contexts are divided into buckets. It depends on the number of live nodes, so it can change during a reading.
    private BucketGrid _grid;

    /// <summary>The buckets that differ and have not been read. Empty until the first hashes arrive.</summary>
    public IReadOnlyCollection<int> Unread => _unread ?? [];

    public bool IsComplete => _unread is { Count: 0 };

    /// <summary>Whether the peer has reported itself as synced (caught up with the cluster) in every message so far.</summary>
    public bool WasSynced { get; private set; } = true;

    /// <summary>The contexts in the buckets that differed. In the other buckets, the peer's contexts equal ours.</summary>
    public ImmutableArray<ReplicaContext> Contexts => [.. _contexts.Select(pair => new ReplicaContext(pair.Key, pair.Value))];

    /// <summary>Records which of the peer's buckets differ from ours.</summary>
    public void Compare(BucketGrid grid, IEnumerable<int> unequal, bool isSynced)
    {
        WasSynced &= isSynced;
        if (_unread is null || grid != _grid)
        {
            // Bucket numbers of another grid mean nothing. The contexts that were read remain true.
            _unread = [.. unequal];
            _grid = grid;
            return;
        }

        // A bucket is not read twice, because the reading only needs the contexts that the peer had when it began.
        _unread.IntersectWith(unequal);
    }

    /// <summary>Records the peer's contexts of some buckets.</summary>
    /// <returns>Whether any of the buckets was still unread.</returns>
    public bool Read(BucketGrid grid, ImmutableArray<int> buckets, ImmutableArray<ReplicaContext> contexts, bool isSynced)
    {
        if (_unread is null || grid != _grid || !_unread.Overlaps(buckets))
        {
            return false;
        }

        WasSynced &= isSynced;
        _unread.ExceptWith(buckets);
        foreach (var (replica, context) in contexts)
        {
            _contexts[replica] = Math.Max(context, _contexts.GetValueOrDefault(replica));
        }

        return true;
    }
}
