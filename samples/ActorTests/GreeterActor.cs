using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using PresenceTracker;
using PresenceTracker.Gateway;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.Protocol.Replication;

namespace ActorTests;

/// <summary>The actor under test. It joins a room and greets each user who joins.</summary>
public sealed class GreeterActor : ReceiveActor
{
    public GreeterActor(string room, IRequiredActor<Tracker> presence, IActorRef recipient)
    {
        // Subscribe before joining, so that the actor misses no user who has seen it in the room.
        Receive<TopicView>(_ => presence.ActorRef.Tell(new TrackerMessage.Track(room, "greeter"), Self));
        Receive<TopicDiff>(diff =>
        {
            foreach (var key in diff.KeysJoined.Where(key => key != "greeter"))
                recipient.Tell($"Hello, {key}!");
        });
        Receive<TrackResult>(_ => { });
        Receive<Status.Failure>(failure =>
            Context.GetLogger().Error(failure.Cause, "The greeter failed to join or subscribe to {0}", room)
        );
        presence.ActorRef.Tell(new TrackerMessage.Subscribe(room), Self);
    }
}
