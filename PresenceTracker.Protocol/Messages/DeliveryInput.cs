namespace PresenceTracker.Protocol.Messages;

/// <summary>An input to the delivery core.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record DeliveryInput
{
    private DeliveryInput() { }

    /// <summary>A peer that accepts messages is up: it is new, or has returned from down.</summary>
    public sealed record PeerUp(NodeId Peer) : DeliveryInput;

    /// <summary>A peer is suspected. Senders no longer wait for it, but the core keeps its queue.</summary>
    public sealed record PeerSuspected(NodeId Peer) : DeliveryInput;

    /// <summary>The peer has refuted the suspicion.</summary>
    public sealed record PeerTrusted(NodeId Peer) : DeliveryInput;

    /// <summary>A peer has left whose release does not mark its last frame. The core assumes that it has delivered everything.</summary>
    public sealed record PeerEnded(NodeId Peer) : DeliveryInput;

    /// <summary>A peer is down or removed, or has taken a new incarnation.</summary>
    /// <param name="MayReturn">
    /// Whether the same process may come back. If not, the core keeps only the peer's stream position and groups.
    /// </param>
    public sealed record PeerGone(NodeId Peer, bool MayReturn) : DeliveryInput;

    /// <summary>
    /// This node has raised its incarnation, which changes its node id. Its peers have no streams (numbered sequences of frames) for the
    /// new id, so all streams restart.
    /// </summary>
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
    /// <see cref="DeliveryEffect.Accepted"/> and the same number once every responsive peer knows, so later messages to the group reach
    /// this node.
    /// </summary>
    public sealed record Join(ulong Number, ulong Group) : DeliveryInput;

    /// <summary>This node has no member of the group any more.</summary>
    public sealed record Leave(ulong Group) : DeliveryInput;

    /// <summary>
    /// Asks which peers have members of a group. The core answers with <see cref="DeliveryEffect.Found"/> and the same number once every
    /// responsive peer has reported its groups.
    /// </summary>
    public sealed record Find(ulong Number, ulong Group) : DeliveryInput;

    /// <summary>
    /// The peer has missed a direct probe. The core tests the link to it, so that a broken link is found even if no messages are sent.
    /// </summary>
    public sealed record CheckLink(NodeId Peer) : DeliveryInput;

    /// <summary>
    /// This node is about to stop. The core answers with <see cref="DeliveryEffect.Accepted"/> and the same number once every responsive
    /// peer has acknowledged its messages, or after <see cref="DeliveryOptions.DrainWaitMax"/>. It rejects all messages after that.
    /// </summary>
    public sealed record Drain(ulong Number) : DeliveryInput;

    /// <summary>
    /// Waits for the messages in transit to and from this node. The core answers with <see cref="DeliveryEffect.BarrierEnded"/> and the
    /// same number.
    /// </summary>
    public sealed record Barrier(ulong Number) : DeliveryInput;

    /// <summary>A delivered message was a peer's <see cref="DeliveryEffect.SendBarrier"/>.</summary>
    public sealed record BarrierReceived(NodeId From, ulong Round, bool IsReply) : DeliveryInput;

    /// <summary>All messages of the batch are queued, so the core can send them together.</summary>
    public sealed record Flush : DeliveryInput;

    /// <summary>The caller has handled this many bytes of delivered messages.</summary>
    public sealed record Handled(int Bytes) : DeliveryInput;

    /// <summary>A message from another node.</summary>
    public sealed record MessageReceived(NodeId From, DeliveryMessage Message) : DeliveryInput;

    /// <summary>The timer of <see cref="DeliveryEffect.ScheduleTick"/> has fired.</summary>
    public sealed record Tick : DeliveryInput;
}
