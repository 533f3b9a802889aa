namespace PresenceTracker.Protocol.Gossip;

/// <summary>The options of the gossip core.</summary>
/// <remarks>
/// Nodes push new changes, compare digests in rounds, and pull what they lack. A digest summarizes a node's contexts: for each replica (one
/// run of one shard on one node), the sequence number up to which the node has applied all operations.
/// </remarks>
internal sealed record GossipOptions
{
    /// <summary>Shards of the cluster, 1 to 256. Default 8: one per core of a common server, so that merging spreads over all.</summary>
    public int ShardCount { get; init; } = 8;

    /// <summary>Whether local changes are pushed at once. Only tests switch it off, to show what digests repair on their own.</summary>
    public bool PushEnabled { get; init; } = true;

    /// <summary>
    /// Time between digest rounds, before a jitter of ±20 %. Default 200 ms: the gossip interval of the SWIM libraries memberlist (LAN) and
    /// foca.
    /// </summary>
    public TimeSpan RoundInterval { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>Random peers per round. Default 2: push-pull reaches 10 nodes in 3 rounds and 1,000 in 7 (99th percentile).</summary>
    public int FanOut { get; init; } = 2;

    /// <summary>
    /// Rounds stop after this time without a change. In a large cluster it grows by the same factor as the round interval. Default 2 s
    /// (an estimate): ten rounds, which is more than 1,000 nodes need to converge.
    /// </summary>
    public TimeSpan IdleAfter { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How often the root hash of this node's state is sent to a peer whose pushes are paused for lack of acknowledgements. This is
    /// the protocol period of SWIM.
    /// </summary>
    public static readonly TimeSpan StalledPeerInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The limit on unacknowledged pushes to one peer, in estimated bytes. Default 256 KB (an estimate): it allows 20 MB/s at a round
    /// trip of 12 ms, and a stalled peer costs no more memory than that.
    /// </summary>
    public int PushBytesMax { get; init; } = 256 * 1024;

    /// <summary>A frame is sent early when its deltas reach this estimated size. The default is the limit of one delta.</summary>
    internal int FrameBytesMax { get; init; } = new Replication.PresenceSetOptions().MessageBytesMax;

    /// <summary>A peer gets no more pushes once an unacknowledged push is older than this: one protocol period of SWIM.</summary>
    public static readonly TimeSpan PushAgeMax = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Longest wait before handled pushes are acknowledged. Default 250 ms: a quarter of <see cref="PushAgeMax"/>. The delay lets several
    /// pushes share one acknowledgement.
    /// </summary>
    public TimeSpan AckDelay { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>The receiver acknowledges immediately after this many bytes: a quarter of the default push window.</summary>
    public const int AckBytesMax = 64 * 1024;

    /// <summary>
    /// After this time without progress, the node gives up a pull and asks another peer. For a small reply, it limits the total time of all
    /// retries to one peer. This is one protocol period of SWIM.
    /// </summary>
    public static readonly TimeSpan PullTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Limit on concurrent pulls, one per replica. Default 16 (an estimate): with four parts of 64 KB each, at most 4 MB are in flight.
    /// </summary>
    public int PullsMax { get; init; } = 16;

    /// <summary>Estimated bytes of the contexts in one digest. Default 56 KB, which leaves room in a message of at most 64 KB.</summary>
    public int DigestBytesMax { get; init; } = 56 * 1024;

    /// <summary>
    /// How long nodes that see only unsynced peers (peers that have not caught up with the cluster yet) wait for more seeds before the
    /// oldest declares itself synced. Also how long a joining node waits for an unknown replica after a digest last named it, if the
    /// replica's node is not a peer. Default 2 s: two tries of the handshake.
    /// </summary>
    public TimeSpan ShortSyncTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a node with seeds waits for its first peer before it becomes ready alone. Also how long it waits for a peer's replica that
    /// its shards do not hold yet. Default 10 s: ten tries of the handshake.
    /// </summary>
    public TimeSpan LongSyncTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long digests that name a node which is not a peer can keep a joining node waiting. That node may be alive behind a broken link.
    /// If it has crashed, the default failure detector suspects it for 24 s at most in a cluster of up to ten nodes.
    /// </summary>
    public static readonly TimeSpan UnknownNodeTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Until it is met, neither timeout lets this node start a new cluster.</summary>
    public PeerRequirement RequiredPeers { get; init; }

    /// <exception cref="ArgumentOutOfRangeException">Names the first option that is out of its range.</exception>
    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(ShardCount, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ShardCount, 256);
        ArgumentOutOfRangeException.ThrowIfLessThan(FanOut, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(PullsMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(PushBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(DigestBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(RoundInterval, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(AckDelay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(IdleAfter, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(ShortSyncTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(LongSyncTimeout, TimeSpan.Zero);
    }
}
