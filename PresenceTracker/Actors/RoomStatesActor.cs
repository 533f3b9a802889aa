using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Actors;

/// <summary>Replicates the states of rooms, and publishes them for readers. The decisions are in <see cref="RoomStatesPart"/>.</summary>
internal sealed class RoomStatesActor(NodeRuntime runtime) : TableActor(runtime, Part.RoomStates)
{
    private readonly RoomStatesPart _part = new(
        runtime.StartedAs,
        runtime.Settings.RoomsBytesMax,
        new PageLimits(),
        () => runtime.Clock.GetUtcNow().UtcTicks,
        room => runtime.ViewOf(room).Topic(room).MetaCount + runtime.ViewPairOf(room).Invisible.Topic(room).MetaCount > 0
    );

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case RoomPublished(var room, var value):
                Runtime.Rooms.Publish(room, value);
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

    protected override void Handle(object message) => _part.Receive(message, this);
}
