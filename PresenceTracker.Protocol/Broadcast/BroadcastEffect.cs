namespace PresenceTracker.Protocol.Broadcast;

/// <summary>An action that the broadcast core asks its caller to execute.</summary>
internal closed record BroadcastEffect
{
    private BroadcastEffect() { }

    /// <summary>Sends the message to the broadcast core of that node. The message may be lost.</summary>
    public sealed record SendMessage(NodeId To, BroadcastMessage Message) : BroadcastEffect;

    /// <summary>Schedules a <see cref="BroadcastInput.TimerFired"/>. The core never cancels a timer: it ignores a stale token.</summary>
    public sealed record ScheduleTimer(BroadcastTimer Timer, TimeSpan After) : BroadcastEffect;

    /// <summary>
    /// Delivers another node's broadcast, in no particular order. Each broadcast is delivered once, within the limits of
    /// <see cref="BroadcastOptions.OriginsMax"/> and <see cref="SequenceWindow.Width"/>.
    /// </summary>
    /// <param name="From">The neighbor that passed it on to this node.</param>
    /// <param name="Hops">How many nodes it has passed on its way here, its origin included.</param>
    public sealed record Deliver(BroadcastId Id, NodeId From, int Hops, ImmutableArray<byte> Payload) : BroadcastEffect;

    /// <summary>A peer sent an invalid message, or the sender is not (or no longer) a neighbor. The caller counts it.</summary>
    public sealed record ReportViolation(BroadcastViolation Violation, NodeId From) : BroadcastEffect;
}

/// <summary>The timers of the broadcast core. Each carries a token, so that the core recognizes a stale timer.</summary>
internal closed record BroadcastTimer(ulong Token)
{
    /// <summary>It is time to send the batched announcements.</summary>
    public sealed record AnnounceDue(ulong Token) : BroadcastTimer(Token);

    /// <summary>A broadcast that was announced has not come in time, so it must be requested (a graft, in Plumtree's terms).</summary>
    public sealed record GraftDue(BroadcastId Id, ulong Token) : BroadcastTimer(Token);

    /// <summary>It is time to drop expired payloads.</summary>
    public sealed record ExpiryDue(ulong Token) : BroadcastTimer(Token);
}

/// <summary>A protocol violation. A correct peer causes one only while a link is being opened or closed.</summary>
internal enum BroadcastViolation
{
    /// <summary>
    /// The sender is not a neighbor. The core still accepts a payload, because it is valid data, but ignores other messages.
    /// </summary>
    NotANeighbor = 0,

    /// <summary>
    /// The sequence is zero, the hop count is out of range, the payload is too large, or there are too many announcements. Nothing changed.
    /// </summary>
    Malformed = 1,

    /// <summary>A broadcast names this node as its origin, but this node never published it. Nothing changed.</summary>
    OwnBroadcast = 2,
}
