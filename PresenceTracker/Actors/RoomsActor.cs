using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Protocol.Rooms.Decisions;
using PresenceTracker.Protocol.Tables;
using PresenceTracker.Transport;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>Orders, replicates and publishes the changes of rooms. The decisions are in <see cref="RoomsPart"/>.</summary>
internal sealed class RoomsActor(NodeRuntime runtime) : TableActor(runtime, Part.Rooms)
{
    private readonly RemotePeers _previousRelease = new((ExtendedActorSystem)Context.System, runtime.Ports, ClaimRelay.Name);
    private readonly RoomsPart _part = new(runtime.Directory, NewTable(runtime), new PageLimits(), runtime.Rooms.ListWithDeferredUpdates);

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case SendRoomMessage(var to, var message) when RunsPreviousRelease(to):
                _previousRelease.Tell(to.Address, new RoomEnvelope(Runtime.Directory.Self, message));
                break;
            case SendRoomMessage(var to, var message):
                Send(to, new RoomEnvelope(Runtime.Directory.Self, message));
                break;
            case RoomPublished(var room, var value):
                Runtime.Rooms.Publish(room, value);
                break;
            case RoomForgotten(var room, var forgottenAt):
                Runtime.Rooms.Forget(room, forgottenAt);
                break;
            case RoomsLoaded:
                Runtime.Rooms.Loaded.TrySetResult();
                break;
            case RoomRejected(var from):
                Runtime.Metrics.Violated("TooManyRooms", from);
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void OnReceive(object message)
    {
        if (message is RoomEnvelope envelope)
        {
            CountReceived(envelope.From, envelope.Bytes);
            message = new RoomMessageReceived(envelope.From, envelope.Message);
        }

        base.OnReceive(message);
    }

    protected override void Handle(object message) => _part.Receive(message, this);

    private static RoomTable NewTable(NodeRuntime runtime) =>
        new(
            runtime.Settings.RoomsBytesMax,
            utcNow: () => runtime.Clock.GetUtcNow().UtcTicks,
            isOccupied: room => runtime.ViewOf(room).Topic(room).MetaCount + runtime.ViewPairOf(room).Invisible.Topic(room).MetaCount > 0
        );

    private bool RunsPreviousRelease(NodeId peer) =>
        Runtime.Directory.Nodes.Any(node => PreviousRelease.IsRunBy(node.Record) && node.Record.Node.Address == peer.Address);
}
