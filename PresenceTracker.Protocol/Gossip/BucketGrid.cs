using System.Numerics;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Two nodes compare how far they have replicated each shard of each node. This grid groups those positions into buckets that are compared
/// with one hash each: by shard, then by a stable hash of the node's address.
/// </summary>
/// <param name="ShardCount">Shards of the cluster.</param>
/// <param name="BucketsPerShard">A power of two, so that each bucket of a coarser grid is a union of buckets of a finer grid.</param>
internal readonly record struct BucketGrid(int ShardCount, int BucketsPerShard)
{
    // 32 KB of hashes: half a message. With 256 shards it still leaves 16 buckets for each.
    private const int BucketsMax = 4_096;

    // The positions in a bucket then take a few KB, which is cheap enough to send for a single difference.
    private const int NodesPerBucket = 64;

    public int Count => ShardCount * BucketsPerShard;

    /// <summary>
    /// Returns a grid with one bucket per 64 nodes in each shard, rounded up to a power of two and capped to fit a message.
    /// </summary>
    public static BucketGrid For(int shardCount, int liveNodes)
    {
        var wanted = BitOperations.RoundUpToPowerOf2((uint)((liveNodes + NodesPerBucket - 1) / NodesPerBucket));
        var limit = 1u << BitOperations.Log2((uint)(BucketsMax / shardCount));
        return new BucketGrid(shardCount, (int)Math.Clamp(wanted, 1u, limit));
    }

    /// <summary>Returns a grid with about one bucket per node, to request the position of a single node.</summary>
    public static BucketGrid PerNode(int shardCount, int liveNodes) => For(shardCount, liveNodes * NodesPerBucket);

    /// <summary>Returns the grid that a peer names, or null if that grid is invalid.</summary>
    public static BucketGrid? FromPeer(int shardCount, int bucketsPerShard) =>
        bucketsPerShard is > 0 and <= BucketsMax && BitOperations.IsPow2(bucketsPerShard) && shardCount * bucketsPerShard <= BucketsMax
            ? new BucketGrid(shardCount, bucketsPerShard)
            : null;

    public int IndexOf(int shard, ulong addressHash) => (shard * BucketsPerShard) + (int)(addressHash & (ulong)(BucketsPerShard - 1));

    /// <summary>Maps a bucket of an equal or finer grid to the bucket of this grid that contains it.</summary>
    public int Coarsen(int bucket, BucketGrid finer) =>
        (bucket / finer.BucketsPerShard * BucketsPerShard) + (bucket % finer.BucketsPerShard & (BucketsPerShard - 1));

    public BucketGrid FinerOf(BucketGrid other) => other.BucketsPerShard > BucketsPerShard ? other : this;
}
