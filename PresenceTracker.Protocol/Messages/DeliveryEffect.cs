namespace PresenceTracker.Protocol.Messages;

/// <summary>An action that the delivery core, which carries the application's messages between nodes, asks its caller to execute.</summary>
/// <remarks>
/// The caller gives each request (a <see cref="DeliveryInput"/>) a <c>Number</c>, which the answer repeats. A message can be addressed to
/// groups, such as the listeners of a topic. Readers are this node's subscribers, which queue the delivered messages.
/// </remarks>
internal closed record DeliveryEffect
{
    private DeliveryEffect() { }

    /// <summary>Send the message to the delivery core of that node. The message may be lost.</summary>
    public sealed record SendMessage(NodeId To, DeliveryMessage Message) : DeliveryEffect;

    /// <summary>A complete message has arrived. Pass it on, and report <see cref="DeliveryInput.Handled"/> once it is handled.</summary>
    public sealed record Deliver(NodeId From, ReadOnlyMemory<byte> Content) : DeliveryEffect;

    /// <summary>
    /// Answers <c>Send</c>: the message is queued for all recipients. Answers <c>Join</c> (this node wants a group's messages) or
    /// <c>Drain</c> (it is stopping): the peers have acknowledged that, or the wait for them has timed out.
    /// </summary>
    public sealed record Accepted(ulong Number) : DeliveryEffect;

    /// <summary>Answers <c>Find</c>: these peers have members of the group.</summary>
    public sealed record Found(ulong Number, ImmutableArray<NodeId> Members) : DeliveryEffect;

    /// <summary>
    /// A barrier is a marker that a peer echoes, to prove that all earlier messages have arrived. So it must queue behind them: encode it
    /// as a message, and pass it to <see cref="DeliveryInput.Send"/>. The echo repeats <c>Round</c>, which several requests can share.
    /// </summary>
    public sealed record SendBarrier(NodeId To, ulong Round, bool IsReply) : DeliveryEffect;

    /// <summary>Answers <c>Barrier</c>: the earlier messages of all other peers were delivered, or reported as missed.</summary>
    /// <param name="Unconfirmed">The peers that did not reply in time, or are unreachable but not yet presumed dead.</param>
    public sealed record BarrierEnded(ulong Number, ImmutableArray<NodeId> Unconfirmed) : DeliveryEffect;

    /// <summary>Notify this node's readers that they may have missed messages.</summary>
    /// <param name="Groups">The groups concerned; null for all.</param>
    public sealed record MessagesMissed(ImmutableArray<ulong>? Groups = null) : DeliveryEffect;

    /// <summary>No peer gets the message with this number, because the queue for one is full or this node is stopping.</summary>
    public sealed record Rejected(ulong Number) : DeliveryEffect;

    /// <summary>
    /// Unread messages have kept this node from receiving more for too long. Report those of each stalled reader as handled. That reader
    /// misses new messages until it has read all of its queue.
    /// </summary>
    public sealed record SkipStalledReaders : DeliveryEffect;

    /// <summary>The peer gave up on this node and began a new stream, so the messages that it had yet to deliver are lost.</summary>
    public sealed record Interrupted(NodeId Peer) : DeliveryEffect;

    /// <summary>The link to a peer that is not down has broken, or works again.</summary>
    public sealed record LinkChanged(NodeId Peer, bool IsBroken) : DeliveryEffect;

    /// <summary>
    /// This node is stopping, and no longer waits for the peer to acknowledge these messages. They are also reported as dropped.
    /// </summary>
    public sealed record Abandoned(NodeId Peer, int Count) : DeliveryEffect;

    /// <summary>Pass <see cref="DeliveryInput.Tick"/> to the core after this delay.</summary>
    public sealed record ScheduleTick(TimeSpan After) : DeliveryEffect;

    /// <summary>Count these messages as dropped: the peer is gone, suspected or silent, or the stream to it has restarted.</summary>
    public sealed record ReportDropped(NodeId To, int Count) : DeliveryEffect;

    /// <summary>
    /// Count a violation: a peer sent an invalid message. The core drops that message, with any parts of it that have arrived.
    /// </summary>
    public sealed record ReportViolation(DeliveryViolation Violation, NodeId From) : DeliveryEffect;
}

/// <summary>A protocol violation, which a correct peer never causes.</summary>
internal enum DeliveryViolation
{
    /// <summary>A message exceeds the size limit.</summary>
    MessageTooLong = 0,

    /// <summary>A part does not continue the previous part.</summary>
    BrokenMessage = 1,

    /// <summary>The peer acknowledged a frame that was never sent.</summary>
    NeverSent = 2,
}
