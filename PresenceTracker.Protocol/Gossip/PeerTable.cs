using PresenceTracker.Protocol.Membership.FailureDetection;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>The other nodes that are up or suspect, in address order, each with the state of this node's gossip with it.</summary>
/// <remarks>
/// A context is the sequence number up to which a node has applied all operations of one shard of one node. Nodes push new changes, compare
/// digests (one root hash of all contexts, then the parts that differ), and pull what they lack. A starting node also reads its peers'
/// contexts. Those of peers that are synced (caught up with the cluster) form its target, and it is synced once it has reached that.
/// </remarks>
internal sealed class PeerTable(Prng prng)
{
    // Sorted arrays instead of a tree: each gossip round iterates over all peers, and peers are rarely added or removed.
    private readonly SortedList<NodeId, Peer> _peers = [];

    public int Count => _peers.Count;

    /// <summary>The few peers that this node gossips with in a large cluster, or null if it gossips with all peers.</summary>
    public ImmutableArray<NodeId>? Neighbors { get; set; }

    public IEnumerable<Peer> All => _peers.Values;

    public Peer this[int index] => _peers.GetValueAtIndex(index);

    public Peer? Get(NodeId id) => _peers.GetValueOrDefault(id);

    public void Add(Peer peer) => _peers.Add(peer.Id, peer);

    public bool IsNeighbor(Peer peer) => Neighbors is not { } neighbors || neighbors.Contains(peer.Id);

    public void Remove(NodeId id) => _peers.Remove(id);

    /// <summary>Distinct random peers that meet the condition, at most <paramref name="count"/>.</summary>
    public Peer[] Choose(int count, Func<Peer, bool> condition) => prng.Sample(_peers.Values.Where(condition), count);
}

internal sealed class Peer(NodeId id, GossipOptions options, TokenSource tokens, ReadDelay readDelay)
{
    public NodeId Id { get; } = id;

    public bool IsSuspect { get; set; }

    public PeerSyncState SyncState { get; private set; }

    /// <summary>When the peer last began a comparison; null if never. A routine comparison skips a peer that did so recently.</summary>
    public MonotonicTime? RootReceivedAt { get; set; }

    public PushWindow Window { get; } = new(options, readDelay); // Limits the unacknowledged pushes to the peer.

    public PushReceipts Receipts { get; } = new(options, id, tokens); // Acknowledges the pushes from the peer.

    /// <summary>How long the peer takes to send the contexts whose hashes differ from ours.</summary>
    public RetryTimeout DigestTimeout { get; } = new(options);

    /// <summary>How long the peer takes to begin its response to a pull.</summary>
    public RetryTimeout PullTimeout { get; } = new(options);

    /// <summary>The open request for the peer's differing contexts, or null if there is none.</summary>
    public DigestRequest? PendingRequest { get; set; }

    /// <summary>The peer's contexts read so far for the target; null once a complete reading is in it, or was not needed.</summary>
    public DigestReading? Reading { get; set; } = new();

    /// <summary>The unanswered requests for the peer's own contexts: at most one for each shard and requesting address.</summary>
    public List<ContextRequest> ContextRequests { get; } = [];

    /// <summary>Whether the target has this peer's contexts. <c>SyncRule</c> requires that of several peers, since one may lag.</summary>
    public bool IsInTarget { get; set; }

    /// <summary>Whether the peer is not suspect and keeps up with its pushes, as far as this node knows.</summary>
    public bool AcceptsPushes(MonotonicTime now) => Window.IsOpen(now) && !IsSuspect;

    public void RecordSyncState(bool isSynced) => SyncState = isSynced ? PeerSyncState.Synced : PeerSyncState.Syncing;
}

/// <summary>Whether a peer has caught up with the cluster, according to its latest digest.</summary>
internal enum PeerSyncState
{
    /// <summary>It has sent no digest yet, so it may have the cluster's state.</summary>
    Unknown,
    Syncing,
    Synced,
}

/// <summary>How well this node and a peer keep up with each other, for monitoring.</summary>
/// <param name="Lag">The number of the peer's operations that this node has learned of, from any node, but has not applied yet.</param>
/// <param name="Behind">A lower bound on how long the oldest of those operations has been missing. Zero if none is missing.</param>
/// <param name="UnacknowledgedPushes">Pushes to the peer that it has not acknowledged.</param>
/// <param name="UnacknowledgedBytes">The estimated size of those pushes, in bytes.</param>
/// <param name="IsBlocked">Whether the peer gets no more pushes until it acknowledges the outstanding ones.</param>
internal sealed record PeerProgress(
    NodeId Peer,
    ulong Lag,
    TimeSpan Behind,
    int UnacknowledgedPushes,
    int UnacknowledgedBytes,
    bool IsBlocked
);
