using PresenceTracker.Protocol.Broadcast;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Overlay;

namespace PresenceTracker.Protocol.Topology;

/// <summary>An input of the topology core.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record TopologyInput
{
    private TopologyInput() { }

    /// <summary>
    /// A decision of the membership core. The topology core uses only changes of a node's state or incarnation, and reports that a peer's
    /// hash of the replicated state differs from this node's.
    /// </summary>
    public sealed record FromMembership(MembershipEffect Effect) : TopologyInput;

    /// <summary>A connection to the node that advertises that address was refused or has closed.</summary>
    public sealed record PeerUnreachable(string Address) : TopologyInput;

    /// <summary>
    /// Broadcasts the payload to every other node. Allowed only while <see cref="TopologyEffect.NeighborsChanged"/> has named neighbors.
    /// </summary>
    public sealed record Publish(ImmutableArray<byte> Payload) : TopologyInput;

    /// <summary>A message of another node's overlay core.</summary>
    public sealed record OverlayReceived(NodeId From, OverlayMessage Message) : TopologyInput;

    /// <summary>A message of another node's broadcast core.</summary>
    public sealed record BroadcastReceived(NodeId From, BroadcastMessage Message) : TopologyInput;

    /// <summary>A timer of <see cref="TopologyEffect.ScheduleTimer"/> is due.</summary>
    public sealed record TimerFired(TopologyTimer Timer) : TopologyInput;
}
