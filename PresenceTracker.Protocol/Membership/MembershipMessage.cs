namespace PresenceTracker.Protocol.Membership;

/// <summary>A message between the membership cores of two nodes. Each subtype is part of the wire format.</summary>
/// <remarks>
/// An incarnation is one run of a process at an address, ordered by its start counter. The refutation is a number that a node raises to
/// show that it is alive.
/// </remarks>
internal closed record MembershipMessage
{
    private MembershipMessage() { }

    /// <summary>In a handshake, a ping or an ack, a reading of the sender's <see cref="LeaseClock"/>. Otherwise the default.</summary>
    internal LeaseStamp Clock { get; init; }

    /// <summary>In a handshake with a proof, whether its sender also connects to nodes that have no token.</summary>
    internal bool IsProofOptional { get; init; }

    /// <summary>The first message between two nodes. It carries the sender's identity and the settings that must match.</summary>
    /// <param name="Target">The address that was dialed, so that the response can be matched to it.</param>
    /// <param name="Proof">Proves that the sender has the cluster's token; empty if it has no token.</param>
    public sealed record Hello(
        NodeRecord Self,
        string Target,
        ProtocolVersions Versions,
        string ClusterName,
        int ShardCount,
        ImmutableArray<byte> Proof = default
    ) : MembershipMessage;

    /// <summary>The response to a <see cref="Hello"/> whose settings match.</summary>
    /// <param name="Self">The node that answers.</param>
    /// <param name="Target">The target of the hello; the sender may advertise another spelling of its address.</param>
    /// <param name="Members">
    /// The other nodes that the sender has not removed, as many as fit in the message, so that the joiner can contact them.
    /// </param>
    /// <param name="KnownCounter">
    /// The counter that the joiner must exceed, because the sender knows a later incarnation at the joiner's address; 0 if it knows none.
    /// </param>
    /// <param name="Proof">As in <see cref="Hello"/>.</param>
    public sealed record Welcome(
        NodeRecord Self,
        string Target,
        ImmutableArray<NodeId> Members,
        ulong KnownCounter,
        ImmutableArray<byte> Proof = default
    ) : MembershipMessage;

    /// <summary>The response to a <see cref="Hello"/> whose settings do not match. The joiner stops and reports both values.</summary>
    /// <param name="Setting">Which setting differs, by its <see cref="SettingName"/>.</param>
    /// <param name="Expected">The value of the node that rejects.</param>
    /// <param name="Received">The value of the joiner.</param>
    public sealed record Refused(string Setting, string Expected, string Received) : MembershipMessage;

    /// <summary>A probe, sent in a protocol period or on behalf of another node. The receiver answers immediately.</summary>
    /// <param name="Token">Repeated in the response.</param>
    /// <param name="Self">The node that probes.</param>
    /// <param name="Updates">
    /// The sender's updates about other nodes, as in the messages below. A suspicion of the receiver comes first.
    /// </param>
    /// <param name="Root">One hash of all presences that the sender knows of; null while they change.</param>
    public sealed record Ping(ulong Token, NodeRecord Self, ImmutableArray<MemberUpdate> Updates, ulong? Root = null) : MembershipMessage;

    /// <summary>Asks the receiver to probe the target, which has not answered the sender.</summary>
    /// <param name="Token">Repeated in the <see cref="Ack"/> or <see cref="Nack"/>.</param>
    public sealed record PingRequest(ulong Token, NodeRecord Self, NodeId Target, ImmutableArray<MemberUpdate> Updates) : MembershipMessage;

    /// <summary>
    /// The response to a <see cref="Ping"/>, or a helper's report that the target of a <see cref="PingRequest"/> has answered.
    /// </summary>
    /// <param name="Root">As in <see cref="Ping"/>; null if a helper passes a response on.</param>
    /// <param name="Neighbors">
    /// The addresses of the sender's neighbors in the overlay, at most <see cref="MembershipOptions.NeighborsMax"/>. The receiver asks
    /// them to probe the sender when the sender does not answer. Empty if every node probes all members.
    /// </param>
    public sealed record Ack(
        ulong Token,
        NodeRecord Self,
        ImmutableArray<MemberUpdate> Updates,
        ulong? Root = null,
        ImmutableArray<string> Neighbors = default
    ) : MembershipMessage;

    /// <summary>The target of a <see cref="PingRequest"/> has not answered yet, but the sender is alive.</summary>
    public sealed record Nack(ulong Token, NodeRecord Self, ImmutableArray<MemberUpdate> Updates) : MembershipMessage;

    /// <summary>Carries updates that cannot wait for a probe: a changed record, a refutation, or a suspicion of the receiver.</summary>
    public sealed record Announcement(NodeRecord Self, ImmutableArray<MemberUpdate> Updates) : MembershipMessage;

    /// <summary>The node stops gracefully. The receiver removes it immediately.</summary>
    public sealed record Leaving(NodeId Node) : MembershipMessage;

    /// <summary>
    /// Answers any message from a removed node or an old incarnation, and names the incarnation that the sender has removed or prefers.
    /// If the notice names the receiver's own incarnation, the receiver raises its refutation. If it names a higher incarnation at the
    /// receiver's address, the receiver raises its incarnation above that one.
    /// </summary>
    /// <param name="Node">The incarnation that was removed, or that superseded the receiver's.</param>
    /// <param name="Refutation">
    /// The highest refutation at which that incarnation counts as removed; 0 if it is not removed and only supersedes the receiver.
    /// </param>
    public sealed record RemovalNotice(NodeId Node, ulong Refutation) : MembershipMessage;
}
