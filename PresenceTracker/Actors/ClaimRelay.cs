using PresenceTracker.Protocol.Node;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>A node of 0.14 sends the messages of a room's lock to an actor of this name. They go on to <see cref="RoomsActor"/>.</summary>
internal sealed class ClaimRelay(NodeRuntime runtime) : UntypedActor
{
    public const string Name = "room-admission";

    protected override void OnReceive(object message)
    {
        if (message is RoomEnvelope)
            runtime[Part.Rooms].Tell(message, ActorRefs.NoSender);
        else
            runtime.Metrics.Misaddressed();
    }
}
