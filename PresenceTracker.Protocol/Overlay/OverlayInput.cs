namespace PresenceTracker.Protocol.Overlay;

/// <summary>An input of the overlay core.</summary>
/// <remarks>
/// The overlay follows the HyParView paper: each node links to a few neighbors, and keeps replacements in its passive view.
/// </remarks>
internal closed record OverlayInput
{
    private OverlayInput() { }

    /// <summary>
    /// The node takes part in the overlay from now on. Before this input, and after <see cref="Left"/>, it rejects every request.
    /// </summary>
    public sealed record Started : OverlayInput;

    /// <summary>
    /// Tells the core to join through that node. This answers <see cref="OverlayEffect.ContactWanted"/>, and also merges two overlays that
    /// have discovered each other.
    /// </summary>
    public sealed record JoinVia(NodeId Contact) : OverlayInput;

    /// <summary>
    /// The node is down, removed, superseded or not a member. The paper also treats a slow neighbor as failed, because it delays all
    /// traffic that passes through it. Here slowness alone does not cause this input.
    /// </summary>
    public sealed record PeerLost(NodeId Peer) : OverlayInput;

    /// <summary>
    /// The connection to that address broke or cannot be opened. The core drops the node there if it is a neighbor or a request to it is
    /// outstanding. Otherwise the core keeps it in the passive view, because this node may be the one that is partitioned.
    /// </summary>
    public sealed record PeerUnreachable(string Address) : OverlayInput;

    /// <summary>The node disconnects from its neighbors and leaves the overlay. It may be started again.</summary>
    public sealed record Left : OverlayInput;

    /// <summary>A message from another node.</summary>
    public sealed record MessageReceived(NodeId From, OverlayMessage Message) : OverlayInput;

    /// <summary>A timer of <see cref="OverlayEffect.ScheduleTimer"/> is due.</summary>
    public sealed record TimerFired(OverlayTimer Timer) : OverlayInput;
}
