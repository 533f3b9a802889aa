using PresenceTracker.Gateway;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Subscribers that read more slowly than a topic changes, with the default queue.</summary>
public sealed class SlowSubscriberTests : VirtualNodesTest
{
    private const int Visits = 1_500;

    private static readonly Owner Tab = Owner.Connection("tab");

    private static IEnumerable<string> Visitors => Enumerable.Range(0, Visits).Select(visit => $"user {visit}");

    [Fact]
    public async Task A_subscriber_on_another_node_that_needs_longer_for_a_diff_than_the_writer_sees_every_join()
    {
        var nodes = await StartClusterAsync(count: 2);
        var room = DisposeAfterTest(await nodes[1].Tracker.SubscribeAsync(Room));
        var checker = new TopicDiffChecker(room.Snapshot);
        ConcurrentQueue<string> joined = [];
        var reading = Task.Run(async () =>
        {
            await foreach (var diff in room.Diffs())
            {
                checker.Apply(diff);
                diff.Joins.ToList().ForEach(presence => joined.Enqueue(presence.Key));
                await Task.Delay(TimeSpan.FromMilliseconds(20), Time);
            }
        });

        foreach (var key in Visitors)
        {
            await nodes[0].Tracker.TrackAsync(Room, key, Tab);
            await Time.AdvanceAsync(TimeSpan.FromMilliseconds(2));
            await nodes[0].Tracker.UntrackAsync(Room, key, Tab);
            await Time.AdvanceAsync(TimeSpan.FromMilliseconds(2));
        }

        await Time.AdvanceAsync(Seconds(1));
        Assert.Equal(Visitors, joined);
        Assert.Empty(checker.Errors);
        await room.DisposeAsync();
        await Time.RunAsync(reading);
    }

    [Fact]
    public async Task What_has_waited_arrives_as_one_diff_with_every_event()
    {
        var tracker = await StartAsync();
        await tracker.TrackAsync(Room, "host", Tab);
        var room = DisposeAfterTest(await tracker.SubscribeAsync(Room));

        await VisitAsync(tracker, Visitors);

        var diff = await room.NextAsync();
        Assert.Equal(Visitors.SelectMany(key => new[] { $"{key} Joined ", $"{key} Left Untracked" }), diff.Events.Select(Describe));
        Assert.Same(room.Snapshot, diff.Before);
        await tracker.TrackAsync(Room, "next", Tab);
        Assert.Same(diff.After, (await room.NextAsync()).Before);

        static string Describe(PresenceEvent change) => $"{change.Presence.Key} {change.Kind} {change.LeaveReason}";
    }

    [Fact]
    public async Task A_subscriber_that_is_only_a_few_diffs_behind_receives_them_separately()
    {
        var tracker = await StartAsync();
        var room = DisposeAfterTest(await tracker.SubscribeAsync(Room));

        await VisitAsync(tracker, Visitors.Take(5));

        foreach (var key in Visitors.Take(5))
        {
            Assert.Equal([key], (await room.NextAsync()).KeysJoined);
            Assert.Equal([key], (await room.NextAsync()).KeysLeft);
        }
    }

    [Fact]
    public async Task A_subscriber_that_does_not_read_keeps_10_000_events_and_then_skips_to_the_current_state()
    {
        var tracker = await StartAsync();
        var room = DisposeAfterTest(await tracker.SubscribeAsync(Room));

        await VisitAsync(tracker, Enumerable.Repeat("ann", 5_100));
        await tracker.TrackAsync(Room, "last", Tab);

        Assert.Equal(10_000, (await room.NextAsync()).Events.Length);
        Assert.Equal("last", (await room.NextEventAsync()).Presence.Key);
    }

    [Fact]
    public async Task A_few_large_diffs_do_not_overflow_the_queue()
    {
        var tracker = await StartAsync();
        var room = DisposeAfterTest(await tracker.SubscribeAsync(Room));

        await tracker.TrackManyAsync([.. Enumerable.Range(0, 12_000).Select(n => new TrackRequest(Room, $"{n}", Tab, Meta.Empty))]);
        await tracker.UntrackAsync(Tab);
        await Time.RunAsync(tracker.WaitForIdleAsync());
        await room.DisposeAsync();

        Assert.Equal(12_000, await room.Diffs().SelectMany(diff => diff.Leaves).CountAsync(left => left.Reason == LeaveReason.Untracked));
    }

    [Fact]
    public async Task A_key_subscription_reports_every_change_in_few_diffs_that_name_a_key_once()
    {
        var tracker = await StartAsync();
        var friends = DisposeAfterTest(await tracker.SubscribeKeysAsync(Visitors));

        foreach (var key in Visitors)
            await tracker.TrackAsync(Room, key, Tab);
        foreach (var key in Visitors)
            await tracker.UntrackAsync(Room, key, Tab);
        await Time.RunAsync(tracker.WaitForIdleAsync());

        var (came, went) = (await friends.NextAsync(), await friends.NextAsync());
        Assert.Equal(Visitors, came.CameOnline);
        Assert.Equal(Visitors, went.WentOffline);
        Assert.Empty(came.WentOffline.Concat(went.CameOnline));
    }

    [Fact]
    public async Task An_event_subscription_reports_every_first_join_and_last_leave()
    {
        var tracker = await StartAsync();
        var events = DisposeAfterTest(await tracker.SubscribeEventsAsync());

        await VisitAsync(tracker, Visitors);
        await tracker.TrackAsync(Room, "last", Tab);

        var read = events.Events().Select(each => $"{each.Change.Presence.Key} {each.Key}").TakeWhile(text => text != "last Came");
        Assert.Equal(Visitors.SelectMany(key => new[] { $"{key} Came", $"{key} Went" }), await ResultAsync(read.ToListAsync().AsTask()));
    }

    [Fact]
    public async Task A_busy_actor_receives_every_event_in_few_diffs()
    {
        var node = (await StartClusterAsync(count: 1))[0];
        ConcurrentQueue<TopicDiff> diffs = [];
        var actor = (IInternalActorRef)node.System.ActorOf(Props.Create(() => new Collector(diffs)));
        PresenceTrackerExtension.For(node.System).Gateway.Tell(new TrackerMessage.Subscribe(Room), actor);
        await Time.AdvanceAsync(Seconds(1));

        actor.Suspend();
        await VisitAsync(node.Tracker, Visitors);
        actor.Resume();
        await Time.AdvanceAsync(Seconds(1));

        Assert.Equal(Visitors, diffs.SelectMany(diff => diff.Joins).Select(presence => presence.Key));
        Assert.InRange(diffs.Count, 1, 100);
    }

    private async Task<Tracker> StartAsync() => (await StartClusterAsync(count: 1))[0].Tracker;

    private async Task VisitAsync(Tracker tracker, IEnumerable<string> keys)
    {
        foreach (var key in keys)
        {
            await tracker.TrackAsync(Room, key, Tab);
            await tracker.UntrackAsync(Room, key, Tab);
        }

        await Time.RunAsync(tracker.WaitForIdleAsync());
    }

    private sealed class Collector : ReceiveActor
    {
        public Collector(ConcurrentQueue<TopicDiff> diffs)
        {
            Receive<TopicDiff>(diffs.Enqueue);
            Receive<TopicView>(_ => { });
        }
    }
}
