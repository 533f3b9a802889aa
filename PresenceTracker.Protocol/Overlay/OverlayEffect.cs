namespace PresenceTracker.Protocol.Overlay;

/// <summary>An action that the overlay core asks its caller to execute.</summary>
/// <remarks>
/// The overlay (HyParView) links each node to a few neighbors. In a shuffle, two nodes exchange candidates for new neighbors.
/// </remarks>
internal closed record OverlayEffect
{
    private OverlayEffect() { }

    /// <summary>
    /// Sends the message to the overlay core of that node. Messages to one node must stay in order, but may be lost. If the receiver is not
    /// a member, the topology core drops the message and answers with <see cref="OverlayInput.PeerLost"/>.
    /// </summary>
    public sealed record SendMessage(NodeId To, OverlayMessage Message) : OverlayEffect;

    /// <summary>Schedules an <see cref="OverlayInput.TimerFired"/>. The core never cancels a timer: it ignores a stale token.</summary>
    public sealed record ScheduleTimer(OverlayTimer Timer, TimeSpan After) : OverlayEffect;

    /// <summary>The node is a neighbor from now on: it is probed, and broadcasts go to it.</summary>
    public sealed record NeighborUp(NodeId Peer) : OverlayEffect;

    /// <summary>The node is no longer a neighbor. It may still be alive.</summary>
    public sealed record NeighborDown(NodeId Peer) : OverlayEffect;

    /// <summary>
    /// This node has too few neighbors and no candidate to ask. The caller answers with <see cref="OverlayInput.JoinVia"/> for any node
    /// that is not a neighbor, if there is one. The core repeats this effect every <see cref="OverlayOptions.ShufflePeriod"/> while it
    /// needs a contact.
    /// </summary>
    public sealed record ContactWanted : OverlayEffect;

    /// <summary>A peer sent an invalid or late message. The caller counts it. Nothing else changed.</summary>
    public sealed record ReportViolation(OverlayViolation Violation, NodeId From) : OverlayEffect;
}

/// <summary>The timers of the overlay core. Each carries a token, so that the core recognizes a stale timer.</summary>
internal closed record OverlayTimer(ulong Token)
{
    /// <summary>Fires every <see cref="OverlayOptions.ShufflePeriod"/>, for the next shuffle and the other periodic work.</summary>
    public sealed record ShuffleDue(ulong Token) : OverlayTimer(Token);

    /// <summary>The node that was asked to be a neighbor has not answered.</summary>
    public sealed record RequestOverdue(NodeId Peer, ulong Token) : OverlayTimer(Token);
}

/// <summary>A protocol violation. A correct peer causes one only when messages cross.</summary>
internal enum OverlayViolation
{
    /// <summary>The message comes from a superseded incarnation of a node, or from this node's own address.</summary>
    Superseded = 0,

    /// <summary>
    /// A forwarded join or shuffle has an invalid hop count, a shuffle names too many nodes, or a request has an unknown priority.
    /// </summary>
    Malformed = 1,

    /// <summary>A response to a request that was never sent, or that this node has given up.</summary>
    UnawaitedReply = 2,

    /// <summary>This node does not list the sender, in this incarnation, as up or suspect.</summary>
    NotAMember = 3,
}
