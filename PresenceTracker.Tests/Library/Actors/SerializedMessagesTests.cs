using PresenceTracker.Gateway;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>
/// The tracker in an actor system that verifies that all messages and props are serializable, as Akka.NET recommends for tests.
/// </summary>
public sealed class SerializedMessagesTests() : VirtualTimeTest("akka.actor { serialize-messages = on, serialize-creators = on }")
{
    [Fact]
    public async Task Tracking_and_subscribing_work_with_message_serialization_enabled()
    {
        await Tracker.Ready.InTime();
        var gateway = PresenceTrackerExtension.For(Sys).Gateway;
        var (reader, owner) = (CreateTestProbe(), CreateTestProbe());
        gateway.Tell(new TrackerMessage.Subscribe(Room), reader.Ref);
        Assert.Empty(await reader.ExpectMsgAsync<TopicView>(Expect.WaitTimeout));

        gateway.Tell(new TrackerMessage.Track(Room, "alice"), owner.Ref);
        Assert.Equal(TrackStatus.Tracked, (await owner.ExpectMsgAsync<TrackResult>(Expect.WaitTimeout)).Status);
        Assert.Equal(["alice"], (await reader.ExpectMsgAsync<TopicDiff>(Expect.WaitTimeout)).KeysJoined);

        Sys.Stop(owner.Ref);
        Assert.Equal(["alice"], (await reader.ExpectMsgAsync<TopicDiff>(Expect.WaitTimeout)).KeysLeft);
        await Tracker.TrackAsync(Room, "bob", Owner.Lease(TimeSpan.FromSeconds(5))).InTime();
        await AdvanceAsync(TimeSpan.FromSeconds(10));
        Assert.Empty(Tracker.List(Room));
    }

    [Fact]
    public async Task An_invalid_request_is_answered_with_a_failure()
    {
        await Tracker.Ready.InTime();
        var sender = CreateTestProbe();

        PresenceTrackerExtension.For(Sys).Gateway.Tell(new TrackerMessage.Track("", "alice"), sender.Ref);

        Assert.IsType<LimitExceededException>((await sender.ExpectMsgAsync<Status.Failure>(Expect.WaitTimeout)).Cause);
    }
}
