using PresenceTracker.Protocol.Broadcast;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Overlay;

namespace PresenceTracker.Protocol.Topology;

/// <summary>
/// An input of <see cref="TopologyCore"/>, the state machine that decides whether this node talks to all others or, in a large cluster, to
/// a few neighbors. It runs two more: the overlay core chooses the neighbors, and the broadcast core spreads payloads through them.
/// </summary>
internal closed record TopologyInput : IPartMessage
{
    private TopologyInput() { }

    /// <summary>A membership decision. Only changes of a node's state or incarnation, and <c>StateHashDiffers</c>, are used.</summary>
    public sealed record FromMembership(MembershipEffect Effect) : TopologyInput;

    /// <summary>A connection to the node that advertises that address was refused or has closed.</summary>
    public sealed record PeerUnreachable(string Address) : TopologyInput;

    /// <summary>Broadcasts the payload to all other nodes. Allowed only while this node talks to neighbors instead of all nodes.</summary>
    public sealed record Publish(ImmutableArray<byte> Payload) : TopologyInput;

    /// <summary>A message of another node's overlay core.</summary>
    public sealed record OverlayReceived(NodeId From, OverlayMessage Message) : TopologyInput;

    /// <summary>A message of another node's broadcast core.</summary>
    public sealed record BroadcastReceived(NodeId From, BroadcastMessage Message) : TopologyInput;

    /// <summary>A timer of <see cref="TopologyEffect.ScheduleTimer"/> is due.</summary>
    public sealed record TimerFired(TopologyTimer Timer) : TopologyInput;
}
