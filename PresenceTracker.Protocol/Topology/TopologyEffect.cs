using PresenceTracker.Protocol.Broadcast;
using PresenceTracker.Protocol.Overlay;

namespace PresenceTracker.Protocol.Topology;

/// <summary>
/// An action that <see cref="TopologyCore"/> asks its caller to execute. That state machine decides whether this node talks to all others
/// (full mesh) or, in a large cluster, only to a few neighbors (the overlay), which forward its broadcasts to all nodes.
/// </summary>
internal closed record TopologyEffect
{
    private TopologyEffect() { }

    /// <summary>
    /// Sends the message to the topology core of that node. Overlay and broadcast messages to one node must stay in one order, but may be
    /// lost.
    /// </summary>
    public sealed record SendOverlay(NodeId To, OverlayMessage Message) : TopologyEffect;

    /// <summary>Like <see cref="SendOverlay"/>, for a broadcast message.</summary>
    public sealed record SendBroadcast(NodeId To, BroadcastMessage Message) : TopologyEffect;

    /// <summary>Schedules a <see cref="TopologyInput.TimerFired"/>. The core never cancels a timer: it ignores a stale one.</summary>
    public sealed record ScheduleTimer(TopologyTimer Timer, TimeSpan After) : TopologyEffect;

    /// <summary>Delivers another node's broadcast, which a neighbor forwarded. Each is delivered once, in no particular order.</summary>
    public sealed record Deliver(NodeId Origin, NodeId Via, ImmutableArray<byte> Payload) : TopologyEffect;

    /// <summary>
    /// Tells gossip and membership to talk only to these neighbors and to broadcast updates to all nodes, or to return to the full mesh.
    /// </summary>
    /// <param name="Neighbors">The neighbors in address order, or null for the full mesh. Never empty.</param>
    public sealed record NeighborsChanged(ImmutableArray<NodeId>? Neighbors) : TopologyEffect;

    /// <summary>A peer sent an invalid or late message. The caller counts it. Nothing else changed.</summary>
    public sealed record ReportOverlay(OverlayViolation Violation, NodeId From) : TopologyEffect;

    /// <summary>Like <see cref="ReportOverlay"/>, for a broadcast message.</summary>
    public sealed record ReportBroadcast(BroadcastViolation Violation, NodeId From) : TopologyEffect;
}

/// <summary>A timer of the core. The caller passes it back unchanged when it is due.</summary>
internal closed record TopologyTimer
{
    private TopologyTimer() { }

    /// <summary>A timer of the state machine that chooses the neighbors.</summary>
    /// <param name="Counter">The incarnation counter of the core that scheduled the timer.</param>
    public sealed record OfOverlay(ulong Counter, OverlayTimer Timer) : TopologyTimer;

    /// <summary>Like <see cref="OfOverlay"/>, for the state machine that forwards broadcasts.</summary>
    public sealed record OfBroadcast(ulong Counter, BroadcastTimer Timer) : TopologyTimer;

    /// <summary>This node has had neighbors for long enough to talk only to them. Ignored if it had none at any time meanwhile.</summary>
    public sealed record SettleDue(ulong Token) : TopologyTimer;

    /// <summary>It is time to leave the overlay. The core ignores this timer if the cluster has grown again meanwhile.</summary>
    public sealed record LeaveDue(ulong Token) : TopologyTimer;
}
