namespace PresenceTracker.Protocol.Messages;

/// <summary>An input to <see cref="DeliveryCore"/>, the state machine that carries application messages between nodes (peers).</summary>
/// <remarks>
/// Messages travel to each peer in a stream: a numbered sequence of acknowledged frames. A group is the hash of a name, such as a topic,
/// and its members are its subscribers. The caller gives each request a <c>Number</c>, which the effect that answers it repeats.
/// </remarks>
internal closed record DeliveryInput : IPartMessage
{
    private DeliveryInput() { }

    /// <summary>A peer is up: it is new, or has returned from down.</summary>
    public sealed record PeerUp(NodeId Peer) : DeliveryInput;

    /// <summary>A peer is suspected. Senders no longer wait for it, but the core keeps its queue.</summary>
    public sealed record PeerSuspected(NodeId Peer) : DeliveryInput;

    /// <summary>The peer has refuted the suspicion.</summary>
    public sealed record PeerTrusted(NodeId Peer) : DeliveryInput;

    /// <summary>The peer or, if it is null, this node reads late. Its silence so far does not show a broken link.</summary>
    public sealed record Stalled(NodeId? Peer) : DeliveryInput;

    /// <summary>A peer is down or removed, or has taken a new incarnation.</summary>
    /// <param name="MayReturn">Whether the same process may come back. If not, only its stream position and groups are kept.</param>
    public sealed record PeerGone(NodeId Peer, bool MayReturn) : DeliveryInput;

    /// <summary>This node has changed its node id. Its peers have no streams for the new id, so all streams restart.</summary>
    public sealed record SelfRenamed : DeliveryInput;

    /// <summary>
    /// Queues a message, which the next <see cref="Flush"/> sends. The core answers with <see cref="DeliveryEffect.Accepted"/> or
    /// <see cref="DeliveryEffect.Rejected"/> and the same number.
    /// </summary>
    /// <param name="To">The only recipient; null for all peers.</param>
    /// <param name="Groups">Only peers with members of any of these groups get the message; null for all peers.</param>
    public sealed record Send(ulong Number, ReadOnlyMemory<byte> Content, NodeId? To = null, IReadOnlyList<ulong>? Groups = null)
        : DeliveryInput;

    /// <summary>
    /// This node has its first member of a group. The next <see cref="Flush"/> tells the peers. The core answers with
    /// <see cref="DeliveryEffect.Accepted"/> once every responsive peer knows, so later messages to the group reach this node.
    /// </summary>
    public sealed record Join(ulong Number, ulong Group) : DeliveryInput;

    /// <summary>This node has no member of the group any more.</summary>
    public sealed record Leave(ulong Group) : DeliveryInput;

    /// <summary>
    /// Asks which peers have members of a group. The core answers with <see cref="DeliveryEffect.Found"/> and the same number once every
    /// responsive peer has reported its groups.
    /// </summary>
    public sealed record Find(ulong Number, ulong Group) : DeliveryInput;

    /// <summary>The peer has missed a liveness probe. The core tests the link, to find a broken one even if no messages are sent.</summary>
    public sealed record CheckLink(NodeId Peer) : DeliveryInput;

    /// <summary>
    /// This node is about to stop. The core answers with <see cref="DeliveryEffect.Accepted"/> and the same number once every responsive
    /// peer has acknowledged its messages, or after <see cref="DeliveryOptions.DrainWaitMax"/>. It rejects all messages after that.
    /// </summary>
    public sealed record Drain(ulong Number) : DeliveryInput;

    /// <summary>
    /// Waits for the messages in transit to and from this node, by sending each peer a request that it replies to. Both queue behind those
    /// messages. The core answers with <see cref="DeliveryEffect.BarrierEnded"/>.
    /// </summary>
    public sealed record Barrier(ulong Number) : DeliveryInput;

    /// <summary>A peer's request or reply for a <see cref="Barrier"/> has arrived. The round matches a reply to its request.</summary>
    public sealed record BarrierReceived(NodeId From, ulong Round, bool IsReply) : DeliveryInput;

    /// <summary>All messages of the batch are queued, so the core can send them together.</summary>
    public sealed record Flush : DeliveryInput;

    /// <summary>The caller has handled this many bytes of delivered messages, which makes room to receive more.</summary>
    public sealed record Handled(int Bytes) : DeliveryInput;

    /// <summary>A message from another node.</summary>
    public sealed record MessageReceived(NodeId From, DeliveryMessage Message) : DeliveryInput;

    /// <summary>The timer of <see cref="DeliveryEffect.ScheduleTick"/> has fired.</summary>
    public sealed record Tick : DeliveryInput;
}
