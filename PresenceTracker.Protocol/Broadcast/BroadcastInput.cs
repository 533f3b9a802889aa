namespace PresenceTracker.Protocol.Broadcast;

/// <summary>An input of the broadcast core.</summary>
internal closed record BroadcastInput
{
    private BroadcastInput() { }

    /// <summary>The overlay has a new neighbor.</summary>
    public sealed record NeighborUp(NodeId Peer) : BroadcastInput;

    /// <summary>The overlay has lost a neighbor.</summary>
    public sealed record NeighborDown(NodeId Peer) : BroadcastInput;

    /// <summary>The membership starts or stops suspecting a node. The core ignores this if the node is not a neighbor.</summary>
    public sealed record SuspicionChanged(NodeId Peer, bool IsSuspect) : BroadcastInput;

    /// <summary>Broadcasts the payload to every other node. The core does not deliver it locally.</summary>
    public sealed record Publish(ImmutableArray<byte> Payload) : BroadcastInput;

    /// <summary>A message from another node.</summary>
    public sealed record MessageReceived(NodeId From, BroadcastMessage Message) : BroadcastInput;

    /// <summary>A timer of <see cref="BroadcastEffect.ScheduleTimer"/> is due.</summary>
    public sealed record TimerFired(BroadcastTimer Timer) : BroadcastInput;
}
