using PresenceTracker.Tests.Library.Messages;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Calls that are made without awaiting, before the node has started.</summary>
public sealed class StartupOrderTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task Writes_and_lost_connections_apply_in_call_order()
    {
        await using var node = new StartingNode();
        var tracker = node.Tracker;
        List<Task> calls = [];
        for (var player = 0; player < 200; player++)
        {
            var (key, owner) = ($"{player:000}", Owner.Connection($"{player}"));
            calls.Add(tracker.UntrackAsync(Room, key, owner));
            calls.Add(tracker.TrackAsync(Room, key, owner, new { n = 1 }, TimeSpan.Zero));
            calls.Add(tracker.UpdateAsync(Room, key, owner, new { n = 2 }));
            if (player >= 100)
                tracker.ConnectionLost($"{player}");
        }

        await node.RunAsync(Task.WhenAll(calls));
        await tracker.WaitForIdleAsync().InTime();

        Assert.Equal(Enumerable.Range(0, 100).Select(player => $"{player:000}"), tracker.List(Room).Keys.Order());
        Assert.All(tracker.List(Room), presence => Assert.Equal("""{"n":2}""", $"{presence.Meta}"));
    }

    [Fact]
    public async Task Messages_reach_another_node_in_call_order()
    {
        await using var first = await PresenceNode.StartAsync(Options()).InTime();
        await using var messages = await first.Tracker.SubscribeMessagesAsync(Room).InTime();
        var options = Options();
        options.Seeds.Add(first.Tracker.Self.Address);
        await using var second = PresenceNode.Start(options);

        await Task.WhenAll(Enumerable.Range(0, 1_000).Select(tick => second.Tracker.PublishAsync(Room, "tick", tick))).InTime();

        Assert.Equal(Enumerable.Range(0, 1_000), (await messages.TakeAsync(1_000)).Select(message => message.As<int>()));

        static PresenceTrackerOptions Options() => new() { NodePort = 0, Hocon = "akka.loglevel = OFF" + InMemoryTransport.Hocon };
    }

    [Fact]
    public async Task A_full_queue_rejects_and_logs_writes_but_accepts_a_lost_connection()
    {
        await using var node = new StartingNode();
        var (tracker, owner) = (node.Tracker, Owner.Connection("c1"));
        var accepted = Task.WhenAll(
            Enumerable.Range(0, 100_000).Select(_ => tracker.TrackAsync(Room, "ann", owner, leaveGrace: TimeSpan.Zero))
        );

        var error = Assert.IsType<LimitExceededException>(tracker.TrackAsync(Room, "bob", owner).Exception?.InnerException);
        await node.RunAsync(Task.WhenAll(accepted, tracker.ConnectionLostAsync("c1")));

        Assert.Equal(("at most 100000 waiting for the node to start", true), (error.Allowed, error.IsTemporary));
        Assert.Empty(tracker.List(Room));
        await Expect.UntilAsync(() => node.Log.Entries.Any(entry => entry.Text.Contains(error.Message)), "the warning");
    }

    [Fact]
    public async Task Waiting_messages_are_limited_in_bytes()
    {
        await using var node = new StartingNode();
        var message = new PresenceTracker.Messages.TopicMessage(
            Room,
            "map",
            JsonSerializer.SerializeToUtf8Bytes(new string('x', 1_048_000))
        );

        var calls = Enumerable.Range(0, 65).Select(_ => node.Tracker.PublishAsync(message)).ToList();

        Assert.DoesNotContain(calls[..64], call => call.IsCompleted);
        Assert.IsType<LimitExceededException>(calls[64].Exception?.InnerException);
    }

    [Fact]
    public async Task Waiting_calls_fail_if_the_node_stops_first()
    {
        await using var node = new StartingNode();
        var (tracker, owner) = (node.Tracker, Owner.Connection("c1"));
        Task[] calls =
        [
            tracker.TrackAsync(Room, "ann", owner),
            tracker.UpdateAsync(Room, "ann", owner, meta => meta),
            tracker.UntrackManyAsync([(Room, "ann", owner)]),
            tracker.ConnectionLostAsync("c1"),
            tracker.PublishAsync(Room, "tick", 1),
        ];

        await tracker.LeaveAsync().InTime();

        await Assert.AllAsync(calls, call => Assert.ThrowsAsync<TrackerStoppedException>(call.InTime));
    }
}
