using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>An action that the gossip core asks its caller to execute.</summary>
/// <remarks>
/// A replica is the data that one run of one shard on one node writes. A context is the sequence number up to which a node has applied all
/// of a replica's operations. Nodes compare their contexts by exchanging digests, which start with one root hash over all contexts. A push
/// sends new changes to a peer, and a pull requests missing ones.
/// </remarks>
internal closed record GossipEffect : IPartMessage
{
    private GossipEffect() { }

    /// <summary>Sends the message to the gossip core of that node. Messages to one node must stay in order, but may be lost.</summary>
    public sealed record SendMessage(NodeId To, GossipMessage Message) : GossipEffect;

    /// <summary>Schedules a <see cref="GossipInput.TimerFired"/>. The core never cancels a timer: it ignores a stale token.</summary>
    public sealed record ScheduleTimer(GossipTimer Timer, TimeSpan After) : GossipEffect;

    /// <summary>Passes received changes to their shard.</summary>
    /// <param name="PushNumber">
    /// The shard must return this number in <see cref="GossipInput.PushHandled"/>, whatever it does with the changes. 0 if the changes did
    /// not come in a push.
    /// </param>
    /// <param name="IsBroadcast">
    /// Whether the changes came in a broadcast. As with a push, the shard then treats a gap before them as lost, not as in flight.
    /// </param>
    public sealed record DeliverChanges(ReplicaChanges Changes, NodeId From, ulong PushNumber, bool IsBroadcast = false) : GossipEffect
    {
        /// <summary>Whether the changes were pushed or broadcast, instead of pulled by this node.</summary>
        public bool IsUnrequested => PushNumber > 0 || IsBroadcast;
    }

    /// <summary>Broadcasts a local change instead of pushing it, while this node has overlay neighbors (in a large cluster).</summary>
    public sealed record Publish(ReplicaChanges Changes) : GossipEffect;

    /// <summary>
    /// Asks the shard for the changes that a peer at this position lacks. It answers with <see cref="GossipInput.PullServed"/>, in at most
    /// four parts.
    /// </summary>
    public sealed record ServePull(NodeId To, ulong Token, ReplicaId Replica, PullPosition Position) : GossipEffect;

    /// <summary>
    /// A node that was down is back, and has answered a <see cref="GossipInput.ContextRequested"/> with how far it has written. The shard
    /// keeps that node's presences hidden until it has caught up that far, so that it shows no outdated ones.
    /// </summary>
    /// <param name="Contexts">The context of the node's current replica of the shard. Empty if that replica has written nothing.</param>
    public sealed record ShowWhenCaughtUp(NodeId Node, ImmutableArray<ReplicaContext> Contexts) : GossipEffect
    {
        internal int Shard { get; init; }

        /// <summary>The token of the request.</summary>
        internal ulong Token { get; init; }
    }

    /// <summary>
    /// This process was frozen for <paramref name="Duration"/>, and peers marked it down. A presence outlives its connection by a leave
    /// grace. Shards end the graces no longer than the freeze, also of connections found lost before <paramref name="Until"/>.
    /// </summary>
    internal sealed record EndLeaveGraces(TimeSpan Duration, MonotonicTime Until) : GossipEffect;

    /// <summary>This node has caught up with the cluster that it joined. It stays synced from now on.</summary>
    /// <param name="Alone">True if there are seeds and none has answered. The effect is repeated with false if a peer appears.</param>
    public sealed record BecameSynced(bool Alone) : GossipEffect
    {
        /// <summary>Whether this node has started the cluster, instead of catching up with a peer that was synced.</summary>
        internal bool IsFirst { get; init; }
    }

    /// <summary>
    /// Digest rounds have stopped because nothing changes. The failure detector's probes carry this root hash until the next such effect. A
    /// null root hash means that rounds have resumed and probes carry no root hash.
    /// </summary>
    public sealed record IdleStateHashChanged(ulong? Root) : GossipEffect;

    /// <summary>A digest named an unknown replica of a known peer, so this node may have missed a restart of that peer's shard.</summary>
    public sealed record UnknownReplicaSeen(ReplicaId Replica) : GossipEffect;

    /// <summary>This process did not run for about this long. The caller logs it.</summary>
    public sealed record ReportPause(TimeSpan Duration) : GossipEffect;

    /// <summary>A peer sent an invalid message, or the sender is not a peer (yet). The caller counts it. Nothing else changed.</summary>
    public sealed record ReportViolation(GossipViolation Violation, NodeId From) : GossipEffect;
}

/// <summary>The timers of the gossip core. Each carries a token, so that the core recognizes a stale timer.</summary>
internal closed record GossipTimer(ulong Token)
{
    /// <summary>The next digest round.</summary>
    public sealed record Round(ulong Token) : GossipTimer(Token);

    /// <summary>
    /// Fires every <see cref="GossipOptions.StalledPeerInterval"/>. The core then sends its root hash to each peer that is suspect or
    /// behind with acknowledging pushes.
    /// </summary>
    public sealed record StalledPeersDue(ulong Token) : GossipTimer(Token);

    /// <summary>Pushes of that peer have been handled and must be acknowledged now.</summary>
    public sealed record AckDue(NodeId Peer, ulong Token) : GossipTimer(Token);

    /// <summary>A node with a backlog must send the deltas that it has collected.</summary>
    internal sealed record FrameDue(ulong Token) : GossipTimer(Token);

    /// <summary>The peer's digest differs from ours, and its contexts have not arrived in time.</summary>
    public sealed record DigestOverdue(NodeId Peer, ulong Token) : GossipTimer(Token);

    /// <summary>The pull of that replica may have timed out.</summary>
    public sealed record PullOverdue(ReplicaId Replica, ulong Token) : GossipTimer(Token);

    /// <summary>A wait of the initial synchronization has timed out. See <see cref="SyncRule"/>.</summary>
    public sealed record SyncDue(ulong Token) : GossipTimer(Token);
}

/// <summary>A protocol violation. A correct peer causes one only briefly, while two nodes learn of each other.</summary>
internal enum GossipViolation
{
    /// <summary>This node does not list the sender as up or suspect.</summary>
    NotAPeer = 0,

    /// <summary>A push without a number, or more unhandled pushes than any window allows.</summary>
    MalformedPush = 1,

    /// <summary>An acknowledgement of a push that was never sent.</summary>
    AckOfUnsentPush = 2,

    /// <summary>A digest's bucket count is too large or not a power of two, or its buckets are out of range or not ascending.</summary>
    MalformedDigest = 3,

    /// <summary>The peer sent changes of this node's own replica, or a context higher than this node has written.</summary>
    OwnReplica = 4,

    /// <summary>The reply to a pull names one replica but carries the changes of another.</summary>
    ReplicaMismatch = 5,
}
