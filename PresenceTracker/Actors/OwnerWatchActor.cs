using PresenceTracker.Owners;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Actors;

/// <summary>
/// Removes presences when their owner ends: an actor stops, a connection is lost or a lease expires. The decisions are in
/// <see cref="OwnersPart"/>. Owning actors are only watched, so a crash here cannot stop them.
/// </summary>
internal sealed class OwnerWatchActor(NodeRuntime runtime) : PartActor(runtime, Part.Owners)
{
    private readonly OwnersPart _part = new(runtime.Settings.ShardCount);

    protected override void OnReceive(object message)
    {
        if (message is Terminated stopped)
            _part.Receive(new OwnerMessage.ActorStopped(new Owner.ActorOwner(stopped.ActorRef).Id), this);
        else if (ValidateMessageType(message))
            _part.Receive(message, this);
    }
}
