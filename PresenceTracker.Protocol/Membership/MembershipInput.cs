namespace PresenceTracker.Protocol.Membership;

/// <summary>An input of the membership core.</summary>
internal closed record MembershipInput : IPartMessage
{
    private MembershipInput() { }

    /// <summary>
    /// Sets the root hash of the replicated state while the gossip is idle. Probes and acknowledgements carry it until the next such
    /// input. Null means that the state is changing, and they carry no hash.
    /// </summary>
    public sealed record IdleStateHashChanged(ulong? Root) : MembershipInput;

    /// <summary>Another node holds this replica (the data of one run of one node's shard), which this node may not know yet.</summary>
    public sealed record UnknownReplicaSeen(ReplicaId Replica) : MembershipInput;

    /// <summary>The node's endpoint is listening. This must be the first input, and must come only once.</summary>
    public sealed record Started : MembershipInput;

    /// <summary>The membership core of another node has sent a message.</summary>
    /// <param name="From">The advertised address of the sender. It is used only to answer messages that do not name their sender.</param>
    public sealed record MessageReceived(string From, MembershipMessage Message) : MembershipInput;

    /// <summary>A scheduled timer is due. The core recognizes an outdated timer by its token and ignores it.</summary>
    public sealed record TimerFired(MembershipTimer Timer) : MembershipInput;

    /// <summary>
    /// A connection to the node that advertises this address was refused or has closed. This proves no failure, but prompts a probe.
    /// </summary>
    public sealed record PeerUnreachable(string Address) : MembershipInput;

    /// <summary>
    /// The server that carries all of this node's traffic, such as Redis, has become reachable or unreachable. A node with direct
    /// connections never gets this input.
    /// </summary>
    public sealed record LinkChanged(bool IsUp) : MembershipInput;

    /// <summary>A server that other nodes may depend on is failing, as in a Redis Cluster. Repeated while that lasts.</summary>
    public sealed record LinkDegraded : MembershipInput;

    /// <summary>This node still sends, but reads its connections late or not at all. Repeated several times per second meanwhile.</summary>
    /// <param name="Delay">How long received data waits to be read.</param>
    public sealed record Stalled(TimeSpan Delay) : MembershipInput;

    /// <summary>
    /// A peer's transport permanently rejects this process, because another process talks to the peer from the same address.
    /// </summary>
    public sealed record AddressTakenOver : MembershipInput;

    /// <summary>
    /// Sets the overlay neighbors that this node probes and gossips to. A node starts by probing and gossiping to all members.
    /// </summary>
    /// <param name="Neighbors">The neighbors; null for all members.</param>
    public sealed record NeighborsChanged(ImmutableArray<NodeId>? Neighbors) : MembershipInput;

    /// <summary>A shard of this node has crashed, and has restored all local presences in its next run (epoch).</summary>
    public sealed record ShardEpochCompleted(ShardEpoch Epoch) : MembershipInput;

    /// <summary>
    /// The node will leave when its application's work has ended. Peers unlist its presences now, as if it had left. It stays a member, so
    /// that it can still read, ban and send messages.
    /// </summary>
    public sealed record WithdrawalRequested : MembershipInput;

    /// <summary>The node stops gracefully. Afterwards the core emits nothing and ignores all inputs.</summary>
    public sealed record LeaveRequested : MembershipInput;

    /// <summary>Discovery has found a new list of seeds, which replaces the previous list.</summary>
    /// <param name="AwaitsMore">Whether discovery is still looking for more seeds.</param>
    public sealed record SeedsChanged(ImmutableArray<string> Addresses, bool AwaitsMore = false) : MembershipInput;

    /// <summary>
    /// The surrounding Akka.Cluster lists the nodes that may be peers. This input comes only with
    /// <see cref="MembershipOptions.UsesAkkaCluster"/>, and then replaces <see cref="SeedsChanged"/>. The core contacts the members that
    /// are not leaving.
    /// </summary>
    /// <param name="AwaitsMore">Whether the list is still incomplete.</param>
    public sealed record PeersChanged(ImmutableArray<ClusterMember> Members, bool AwaitsMore) : MembershipInput;

    /// <summary>
    /// The surrounding Akka.Cluster has permanently removed this incarnation. If the incarnation is this node's own, the node stops.
    /// </summary>
    /// <param name="Reason"><see cref="LeaveReason.NodeLeft"/> or <see cref="LeaveReason.NodeDown"/>.</param>
    public sealed record Expelled(ClusterMember Member, LeaveReason Reason) : MembershipInput;
}
