using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Enrichment;
using PresenceTracker.Tests.Library.Diagnostics;
using PresenceTracker.Tests.SignalR.Enrichment;

namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>A feed shares one subscription to a topic among a node's clients. If it lags, it catches up with a single diff.</summary>
public sealed class LaggingFeedTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task A_client_that_joins_a_lagging_feed_receives_only_changes_after_its_initial_state()
    {
        var owner = Owner.Lease(TimeSpan.FromHours(1));
        var (earlyStateBlocked, releaseEarlyState) = (NewEvent(), NewEvent());
        var (lateStateBlocked, releaseLateState) = (NewEvent(), NewEvent());
        var enricher = new ScriptedEnricher();
        enricher.Answer = async (keys, _) =>
        {
            var (blocked, release) = keys.Contains("ghost") ? (lateStateBlocked, releaseLateState) : (earlyStateBlocked, releaseEarlyState);
            blocked.TrySetResult();
            await release.Task;
            return ScriptedEnricher.Names(keys);
        };
        await using var app = await HubApp.StartInMemoryAsync("presence.subscriber-queue = 1", add: services =>
        {
            services.AddSingleton<IPresenceEnricher>(enricher);

            // The fake clock prevents the enricher from timing out.
            services.AddSingleton<TimeProvider>(new FakeTimeProvider());
        });
        using var probe = new MeterProbe(app.Tracker.Self.Address);
        await using var late = await SignalRClient.ConnectAsync(app);
        await using var early = await SignalRClient.ConnectAsync(app);

        // Track before watching, so that the feed's queue is empty when the enricher blocks on the initial state.
        await app.Tracker.TrackAsync(Room, "host", owner);
        await early.CallAsync("Watch", Room);
        await earlyStateBlocked.Task.InTime();

        // While the enricher is blocked, the feed reads the first change and queues the second. The third overflows the queue.
        await using var subscription = await app.Tracker.SubscribeAsync(Room);
        await TrackAsync("first");
        await Expect.UntilAsync(() => probe.Read("presence.subscriptions.queued") == 0, "the first change is read");
        await TrackAsync("second");
        await TrackAsync("ghost");
        await Expect.UntilAsync(() => probe.Read("presence.subscriptions.lagged") == 1, "the feed lags");
        await late.JoinAsync(Room, "late");
        releaseEarlyState.SetResult();
        await lateStateBlocked.Task.InTime();
        await app.Tracker.UntrackAsync(Room, "ghost", owner);
        await app.Tracker.TrackAsync(Room, "last", owner);
        releaseLateState.SetResult();

        var clientList = new ClientPresenceList();
        var left = new List<HubEvent>();
        while (!clientList.Lists("last"))
        {
            var message = await late.NextAsync();
            clientList.Apply(message);
            left.AddRange(message.Name == HubEvent.Diff && message.Leaves.Any() ? [message] : []);
        }

        clientList.AssertEqualTo(app.Tracker.List(Room));
        var ghost = Assert.Single(left).Data.GetProperty("leaves").GetProperty("ghost");
        Assert.Equal("GHOST", ghost.GetProperty("name").GetString());

        // Completes when the feed has been offered the change, because the feed subscribed before the test did.
        async Task TrackAsync(string key)
        {
            await app.Tracker.TrackAsync(Room, key, owner);
            await subscription.NextAsync();
        }
    }

    private static TaskCompletionSource NewEvent() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
