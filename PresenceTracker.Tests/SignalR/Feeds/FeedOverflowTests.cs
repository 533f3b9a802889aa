using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>
/// A feed shares one subscription to a topic among a node's clients. If its queue overflows, it receives only the net change, in which a
/// join and a later leave cancel out.
/// </summary>
public sealed class FeedOverflowTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task A_subscriber_that_starts_during_an_overflow_receives_a_leave_that_cancels_out_for_the_feed()
    {
        var time = new FakeTimeProvider();
        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions { InMemory = true, Hocon = "akka.loglevel = OFF, presence.subscriber-queue = 2" }.WithSystemClock(
                time
            )
        );
        var (tracker, window) = (node.Tracker, TimeSpan.FromSeconds(10));
        var options = new PresenceHubOptions { DiffWindowPerConnection = window, DiffWindowMax = window };
        using var connections = new FakeConnections(tracker, feedOptions: options);
        var (owner, early) = (Owner.Connection("other"), await SubscribeAsync(connections));
        await tracker.TrackAsync(Room, "ann", owner);
        await Expect.UntilAsync(() => early.Keys.ContainsKey("ann"), "the first batch");

        // Until the window ends, the feed holds one diff and its subscription two. The fourth overflows.
        foreach (var key in (string[])["bob", "cat", "dan", "eve"])
            await tracker.TrackAsync(Room, key, owner);
        var late = await SubscribeAsync(connections);
        Assert.True(late.Keys.ContainsKey("eve"));
        await tracker.UntrackAsync(Room, "eve", owner);

        await Expect.UntilAsync(
            () =>
            {
                time.Advance(window);
                return !late.Keys.ContainsKey("eve");
            },
            "the late subscriber to receive the leave"
        );
        Assert.Equal(["ann", "bob", "cat", "dan"], late.Keys.Keys.Order(StringComparer.Ordinal));
    }

    private static async Task<KeyRecorder> SubscribeAsync(FakeConnections connections)
    {
        var recorder = new KeyRecorder(await connections.Feeds.AcquireAsync(Room));
        recorder.Start();
        await Expect.UntilAsync(() => recorder.HasSnapshot, "the snapshot");
        return recorder;
    }

    private sealed class KeyRecorder(TopicFeed feed) : FeedSubscriber(feed)
    {
        private volatile TopicView? _seen;

        public ConcurrentDictionary<string, bool> Keys { get; } = new(StringComparer.Ordinal);

        public bool HasSnapshot => _seen is not null;

        public override void OnSnapshot(FeedSnapshot snapshot)
        {
            foreach (var key in snapshot.View.Keys)
                Keys[key] = true;
            _seen = snapshot.View;
        }

        public override void OnBatch(FeedBatch batch)
        {
            if (batch.Since(_seen!) is not { } changes)
                return;

            _seen = batch.After;
            foreach (var (key, hasJoined) in changes.Keys)
                _ = hasJoined ? Keys.TryAdd(key, true) : Keys.TryRemove(key, out _);
        }

        public override void OnFeedFailed() { }

        protected override Task StopAsync() => Task.CompletedTask;
    }
}
