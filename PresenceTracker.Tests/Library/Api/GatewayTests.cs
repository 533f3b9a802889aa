using Akka.TestKit;
using Akka.TestKit.Xunit2;
using PresenceTracker.Gateway;
using PresenceTracker.Messages;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Tests the gateway, the actor through which other actors use the tracker with messages.</summary>
public sealed class GatewayTests : TestKit
{
    private const string Room = "room:1";

    private readonly Tracker _tracker;
    private readonly IActorRef _gateway;

    public GatewayTests()
        : base(ConfigurationFactory.ParseString("akka.loglevel = OFF, akka.stdout-loglevel = OFF, presence.subscriber-queue = 4"))
    {
        var extension = PresenceTrackerExtension.For(Sys);
        (_tracker, _gateway) = (extension.Tracker, extension.Gateway);
    }

    [Fact]
    public async Task The_sender_owns_its_presences_until_it_untracks_them_or_stops()
    {
        var first = CreateTestProbe();
        var second = CreateTestProbe();
        Assert.Equal(TrackStatus.Tracked, (await AskAsync<TrackResult>(first, new TrackerMessage.Track(Room, "alice"))).Status);
        Assert.Equal(
            TrackStatus.Tracked,
            (await AskAsync<TrackResult>(second, new TrackerMessage.Track(Room, "bob", Metas.From(new { n = 1 })))).Status
        );
        Assert.Equal(TrackStatus.AlreadyTracked, (await AskAsync<TrackResult>(second, new TrackerMessage.Track(Room, "bob"))).Status);
        Assert.Equal(
            TrackStatus.Updated,
            (await AskAsync<TrackResult>(second, new TrackerMessage.TrackOrUpdate(Room, "bob", Metas.From(new { n = 2 })))).Status
        );
        Assert.Equal(
            TrackStatus.Updated,
            (await AskAsync<TrackResult>(second, new TrackerMessage.Update(Room, "bob", Metas.From(new { n = 3 })))).Status
        );

        var view = await AskAsync<TopicView>(second, new TrackerMessage.List(Room));
        Assert.Equal(["alice", "bob"], view.Keys);
        Assert.Equal("""{"n":3}""", Assert.Single(view.GetByKey("bob")).Meta.ToString());

        Assert.Equal(TrackStatus.Untracked, (await AskAsync<TrackResult>(second, new TrackerMessage.Untrack(Room, "bob"))).Status);
        await using var subscription = await _tracker.SubscribeAsync(Room);
        Sys.Stop(first);
        Assert.Equal(LeaveReason.OwnerDied, (await subscription.NextEventAsync()).Reason);
    }

    [Fact]
    public async Task A_track_message_can_specify_another_owner()
    {
        var result = await _gateway.Ask<TrackResult>(
            new TrackerMessage.Track(Room, "alice", Owner: Owner.Lease(TimeSpan.FromMinutes(1))),
            Expect.WaitTimeout
        );

        Assert.Equal(TrackStatus.Tracked, result.Status);
        Assert.Equal("lease:http", Assert.Single(_tracker.List(Room)).Owner);
    }

    [Fact]
    public async Task The_temporary_sender_of_an_Ask_cannot_own_or_subscribe()
    {
        await Assert.ThrowsAsync<UnwatchableActorException>(() =>
            _gateway.Ask<TrackResult>(new TrackerMessage.Track(Room, "alice"), Expect.WaitTimeout)
        );
        await Assert.ThrowsAsync<UnwatchableActorException>(() =>
            _gateway.Ask<TopicView>(new TrackerMessage.Subscribe(Room), Expect.WaitTimeout)
        );
        _gateway.Tell(new TrackerMessage.Track(Room, "alice"), ActorRefs.NoSender);

        Assert.Empty(await _gateway.Ask<TopicView>(new TrackerMessage.List(Room), Expect.WaitTimeout));
    }

    [Fact]
    public async Task Bad_input_is_answered_by_the_error_that_the_method_throws()
    {
        var probe = CreateTestProbe();
        await Fails<LimitExceededException>(new TrackerMessage.Track(new string('t', 513), "alice"));
        await Fails<LimitExceededException>(new TrackerMessage.TrackOrUpdate(Room, ""));
        await Fails<LimitExceededException>(new TrackerMessage.Update(Room, new string('k', 257), Meta.Empty));
        await Fails<LimitExceededException>(new TrackerMessage.Untrack("", "alice"));
        await Fails<LimitExceededException>(new TrackerMessage.Subscribe(""));
        await Fails<ArgumentNullException>(new TrackerMessage.Track(null!, "alice"));
        await Fails<ArgumentNullException>(new TrackerMessage.Update(Room, "alice", null!));
        await Fails<ArgumentNullException>(new TrackerMessage.List(null!));
        await Fails<ArgumentNullException>(new TrackerMessage.Subscribe(null!));

        Assert.Empty(await AskAsync<TopicView>(probe, new TrackerMessage.List(Room)));

        async Task Fails<TException>(TrackerMessage message)
            where TException : Exception
        {
            _gateway.Tell(message, probe);
            Assert.IsType<TException>((await ExpectReplyAsync<Status.Failure>(probe)).Cause);
        }
    }

    [Fact]
    public async Task A_subscriber_gets_a_snapshot_and_then_diffs_until_it_unsubscribes()
    {
        var probe = CreateTestProbe();
        await _tracker.TrackAsync(Room, "alice", Owner.Connection("c1"));
        Assert.Equal(["alice"], (await AskAsync<TopicView>(probe, new TrackerMessage.Subscribe(Room))).Keys);
        Assert.Equal(_gateway, probe.LastSender);
        _gateway.Tell(new TrackerMessage.Subscribe(Room), probe);
        for (var i = 0; i < 20; i++)
        {
            await _tracker.TrackAsync(Room, $"user {i:d2}", Owner.Connection("c1"));
        }

        var keys = new HashSet<string>();
        while (keys.Count < 20)
        {
            keys.UnionWith((await ExpectReplyAsync<TopicDiff>(probe)).KeysJoined);
        }

        _gateway.Tell(new TrackerMessage.Unsubscribe(Room), probe);
        Assert.Equal(21, (await AskAsync<TopicView>(probe, new TrackerMessage.Subscribe(Room))).KeyCount);
        await _tracker.TrackAsync(Room, "bob", Owner.Connection("c1"));
        Assert.Equal(["bob"], (await ExpectReplyAsync<TopicDiff>(probe)).KeysJoined);

        _gateway.Tell(new TrackerMessage.Unsubscribe(Room), probe);
        await WaitForNoSubscriptionsAsync();
        await _tracker.TrackAsync(Room, "carol", Owner.Connection("c1"));
        Assert.Equal(23, (await AskAsync<TopicView>(probe, new TrackerMessage.List(Room))).KeyCount);
    }

    [Fact]
    public async Task Published_messages_reach_a_subscribed_actor_until_it_unsubscribes()
    {
        var (ann, bob) = (CreateTestProbe(), CreateTestProbe());
        var listen = new TrackerMessage.SubscribeMessages(Room);
        _gateway.Tell(listen, ann);
        Assert.Equal(listen, await ExpectReplyAsync<TrackerMessage.SubscribeMessages>(ann));

        _gateway.Tell(new TrackerMessage.Publish(Room, "new_msg", new { Text = "hello" }, "bob"), bob);
        var received = await ExpectReplyAsync<TopicMessage>(ann);
        Assert.Equal(("bob", """new_msg in room:1: {"text":"hello"}"""), (received.Sender, $"{received}"));

        _gateway.Tell(new TrackerMessage.UnsubscribeMessages(Room), ann);
        await WaitForNoSubscriptionsAsync();
        _gateway.Tell(new TrackerMessage.Publish(Room, "new_msg"), bob);
        Assert.IsType<LimitExceededException>((await AskAsync<Status.Failure>(bob, new TrackerMessage.Publish("", "new_msg"))).Cause);
        Assert.IsType<InvalidPayloadException>(
            (await AskAsync<Status.Failure>(bob, new TrackerMessage.Publish(Room, "new_msg", new Unreadable()))).Cause
        );
        await AskAsync<TopicView>(ann, new TrackerMessage.List(Room));
    }

    [Fact]
    public async Task A_blocked_subscriber_has_a_bounded_mailbox_and_catches_up_when_it_resumes()
    {
        // The gateway sends a fixed number of messages (a window), then an Identify, and waits for the reply. The mailbox holds that window
        // and the Identify, minus the snapshot that is being processed.
        const int QueuedMax = ForwardingActor.Window;
        using var gate = new ManualResetEventSlim();
        using var isBlocked = new ManualResetEventSlim();
        var subscriber = (ActorRefWithCell)Sys.ActorOf(Props.Create(() => new BlockedSubscriber(isBlocked, gate)));
        _gateway.Tell(new TrackerMessage.Subscribe(Room), subscriber);
        await Expect.UntilAsync(() => isBlocked.IsSet, "the snapshot");
        var peakQueued = 0;

        for (var i = 1; i <= 3 * QueuedMax; i++)
        {
            await _tracker.TrackAsync(Room, $"user {i}", Owner.Connection("c1"));
            var due = Math.Min(i, QueuedMax);
            await Expect.UntilAsync(() => Queued() >= due, $"{due} messages in the mailbox");
            peakQueued = Math.Max(peakQueued, Queued());
        }

        Assert.Equal(QueuedMax, peakQueued);
        gate.Set();
        var checker = await subscriber.Ask<TopicDiffChecker>($"user {3 * QueuedMax}", Expect.WaitTimeout);
        Assert.Null(checker.DifferenceFrom(_tracker.List(Room)));
        Assert.Empty(checker.Errors);
        Assert.InRange(checker.Diffs, QueuedMax, 2 * QueuedMax);

        int Queued() => subscriber.Underlying.NumberOfMessages;
    }

    [Fact]
    public async Task A_subscription_ends_with_its_subscriber()
    {
        var probe = CreateTestProbe();
        await AskAsync<TopicView>(probe, new TrackerMessage.Subscribe(Room));
        await AskAsync<TopicView>(probe, new TrackerMessage.Subscribe("room:2"));

        Sys.Stop(probe);

        await WaitForNoSubscriptionsAsync();
    }

    [Fact]
    public async Task A_subscriber_receives_a_failure_when_the_tracker_stops()
    {
        var probe = CreateTestProbe();
        await AskAsync<TopicView>(probe, new TrackerMessage.Subscribe(Room));

        await _tracker.LeaveAsync();

        Assert.IsType<TrackerStoppedException>((await ExpectReplyAsync<Status.Failure>(probe)).Cause);
        Assert.IsType<TrackerStoppedException>((await AskAsync<Status.Failure>(probe, new TrackerMessage.Track(Room, "alice"))).Cause);
        Assert.IsType<TrackerStoppedException>((await AskAsync<Status.Failure>(probe, new TrackerMessage.Subscribe(Room))).Cause);
    }

    /// <summary>
    /// Blocks on the snapshot until the gate opens. When asked about a key, it replies with its state once that key has joined.
    /// </summary>
    private sealed class BlockedSubscriber : ReceiveActor
    {
        private TopicDiffChecker? _checker;
        private TopicView? _seen;
        private (string Key, IActorRef Asker)? _request;

        public BlockedSubscriber(ManualResetEventSlim isBlocked, ManualResetEventSlim gate)
        {
            Receive<TopicView>(snapshot =>
            {
                _checker = new TopicDiffChecker(snapshot);
                _seen = snapshot;
                isBlocked.Set();
                gate.Wait();
            });
            Receive<TopicDiff>(diff =>
            {
                _checker!.Apply(diff);
                _seen = diff.After;
                AnswerOnceSeen();
            });
            Receive<string>(key =>
            {
                _request = (key, Sender);
                AnswerOnceSeen();
            });
        }

        private void AnswerOnceSeen()
        {
            if (_request is var (key, asker) && _seen!.GetByKey(key).Count > 0)
            {
                asker.Tell(_checker);
                _request = null;
            }
        }
    }

    private Task<TMessage> AskAsync<TMessage>(TestProbe probe, TrackerMessage message)
    {
        _gateway.Tell(message, probe);
        return ExpectReplyAsync<TMessage>(probe);
    }

    private static Task<TMessage> ExpectReplyAsync<TMessage>(TestProbe probe) =>
        probe.ExpectMsgAsync<TMessage>(Expect.WaitTimeout).AsTask();

    private Task WaitForNoSubscriptionsAsync() =>
        Expect.UntilAsync(() => !((ActorRefWithCell)_gateway).Children.Any(), "the subscriptions to end");

    private sealed class Unreadable
    {
        public string Text => throw new InvalidOperationException("not now");
    }
}
