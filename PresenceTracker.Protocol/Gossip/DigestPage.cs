using System.Text;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Builds a message that tells a peer how far this node is with each replica (one node's share of a shard), so that missed operations can
/// be repaired. That progress is the replica's context: the sequence number up to which all its operations are applied. The grid groups
/// the contexts into buckets, which nodes first compare by hash. The message has as many of the wanted buckets as fit. The rest can follow
/// later, because the receiver concludes nothing from the absence of a replica.
/// </summary>
internal static class DigestPage
{
    // The incarnation, shard, epoch and context as varints, with their tags and lengths.
    private const int ContextBytes = 48;

    private const int BucketBytes = 3;

    /// <param name="wanted">Buckets of the grid, in ascending order.</param>
    /// <param name="first">The index of the wanted bucket to begin with. The page wraps around after the last bucket.</param>
    public static GossipMessage.DigestContexts Of(GossipState state, BucketGrid grid, IReadOnlyList<int> wanted, int first, bool isSynced)
    {
        var bytesMax = state.Options.DigestBytesMax;
        var members = new List<ReplicaContext>?[grid.Count];
        foreach (var bucket in wanted)
        {
            members[bucket] = [];
        }

        foreach (var (member, addressHash) in state.Contexts.Members)
        {
            members[grid.IndexOf(member.Replica.Shard, addressHash)]?.Add(member);
        }

        var taken = new List<int>();
        var bytes = 0;
        for (var i = 0; i < wanted.Count; i++)
        {
            var bucket = wanted[(first + i) % wanted.Count];
            bytes += BucketBytes + members[bucket]!.Sum(BytesOf);
            if (bytes > bytesMax && taken.Count > 0)
            {
                break;
            }

            taken.Add(bucket);
        }

        taken.Sort();
        var contexts = TakeWithinLimit(taken.SelectMany(bucket => members[bucket]!), bytesMax);
        return new(grid.BucketsPerShard, [.. taken], [.. contexts], Reply: false, isSynced);
    }

    // In a correct cluster a bucket always fits. This limit keeps the message small if addresses are crafted to fall into one bucket.
    private static IEnumerable<ReplicaContext> TakeWithinLimit(IEnumerable<ReplicaContext> members, int bytesMax)
    {
        var bytes = 0;
        return members.TakeWhile(member => (bytes += BytesOf(member)) <= bytesMax);
    }

    private static int BytesOf(ReplicaContext member) => ContextBytes + Encoding.UTF8.GetByteCount(member.Replica.Node.Address);
}

/// <summary>An open request for a peer's contexts, sent because its root hash or bucket hashes differed from ours.</summary>
/// <param name="Token">The token of the timer.</param>
/// <param name="Difference">The latest message that showed the difference.</param>
internal readonly record struct DigestRequest(ulong Token, GossipMessage Difference, int Retries = 0);
