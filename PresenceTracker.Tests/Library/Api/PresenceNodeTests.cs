using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Starting and disposing a node.</summary>
public sealed class PresenceNodeTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task StartAsync_returns_a_ready_node_or_throws_if_the_cluster_rejects_it()
    {
        await using var a = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0 }).InTime();
        await a.Tracker.TrackAsync(Room, "alice", Owner.Connection("c1"));

        await using var b = await PresenceNode
            .StartAsync(new PresenceTrackerOptions { NodePort = 0, Seeds = { a.Tracker.Self.Address } })
            .InTime();

        Assert.True(b.Tracker.IsReady);
        Assert.Equal(["alice"], b.Tracker.List(Room).Keys);
        await Assert.ThrowsAsync<ClusterMismatchException>(() =>
            PresenceNode
                .StartAsync(
                    new PresenceTrackerOptions
                    {
                        NodePort = 0,
                        ClusterName = "other",
                        Seeds = { a.Tracker.Self.Address },
                    }
                )
                .InTime()
        );
    }

    [Fact]
    public async Task A_seed_that_advertises_an_IP_address_can_be_given_by_name()
    {
        await using var a = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0 });
        var seed = a.Tracker.Self.Address.Replace("127.0.0.1", "localhost", StringComparison.Ordinal);

        await using var b = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0, Seeds = { seed } }).InTime();

        Assert.Equal([b.Tracker.Self, a.Tracker.Self], b.Tracker.Nodes.Select(node => node.Node));
    }

    [Fact]
    public async Task An_in_memory_node_works_without_a_port_and_rejects_seeds()
    {
        using var node = PresenceNode.StartInMemory();
        using var other = PresenceNode.StartInMemory();

        await node.Tracker.Ready.InTime();
        await node.Tracker.TrackAsync(Room, "alice", Owner.Connection("c1"));
        Assert.Equal(["alice"], node.Tracker.List(Room).Keys);
        Assert.Null(((Akka.Actor.ExtendedActorSystem)node.System).Provider.DefaultAddress.Port);
        Assert.Equal(
            "presence.seeds",
            Assert
                .Single(
                    Assert
                        .Throws<PresenceConfigurationException>(() =>
                            PresenceNode.StartInMemory(new PresenceTrackerOptions { Seeds = { "127.0.0.1:4053" } })
                        )
                        .Faults
                )
                .Key
        );
    }

    [Fact]
    public async Task Graces_and_leases_use_the_configured_TimeProvider()
    {
        var clock = new FakeTimeProvider();
        await using var node = PresenceNode.StartInMemory(
            new PresenceTrackerOptions { TimeProvider = clock, LeaveGrace = TimeSpan.FromHours(1) }
        );
        var tracker = node.Tracker;
        await tracker.TrackAsync(Room, "alice", Owner.Connection("c1")).InTime();
        await tracker.TrackAsync(Room, "bob", Owner.Lease(TimeSpan.FromHours(2))).InTime();
        await using var room = await tracker.SubscribeAsync(Room);
        tracker.ConnectionLost("c1");

        // These no-op calls wait until the actors have handled the earlier ones and started their timers.
        for (var i = 0; i < 3; i++)
        {
            await tracker.UntrackAsync(Owner.Connection("nobody")).InTime();
            await tracker.UntrackAsync(Room, "nobody", Owner.Connection("nobody")).InTime();
        }

        Assert.Equal(["alice", "bob"], tracker.List(Room).Keys);
        clock.Advance(TimeSpan.FromHours(1));
        Assert.Equal(("alice", LeaveReason.ConnectionLost), await LeftAsync(room));
        clock.Advance(TimeSpan.FromHours(1));
        Assert.Equal(("bob", LeaveReason.LeaseExpired), await LeftAsync(room));
    }

    [Fact]
    public async Task An_update_does_not_change_the_join_time()
    {
        var clock = new FakeTimeProvider();
        await using var node = PresenceNode.StartInMemory(new PresenceTrackerOptions { TimeProvider = clock });
        var began = clock.GetUtcNow();
        await node.Tracker.TrackAsync(Room, "alice", Owner.Connection("c1")).InTime();

        clock.Advance(TimeSpan.FromMinutes(20));
        await node.Tracker.UpdateAsync(Room, "alice", Owner.Connection("c1"), new { away = true }).InTime();

        Assert.Equal(began.ToUnixTimeSeconds(), Assert.Single(node.Tracker.List(Room)).SinceUnixSeconds);
    }

    [Fact]
    public async Task Actor_logs_reach_the_configured_logger_factory()
    {
        var log = new RecordingLoggerProvider("PresenceTracker.Actors");
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(log));
        using var node = PresenceNode.StartInMemory(new PresenceTrackerOptions { LoggerFactory = loggers });

        Assert.Contains("joined and synced", (await log.NextAsync()).Text, StringComparison.Ordinal);
    }

    /// <summary>This is the only log entry about a discovered node that does not respond.</summary>
    [Fact]
    public async Task A_node_that_becomes_ready_without_any_response_logs_a_warning()
    {
        var log = new RecordingLoggerProvider("PresenceTracker.Actors");
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(log));
        using var folder = new TestFolder();
        var clock = new FakeTimeProvider();
        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = 0,
                WaitForPeers = false,
                DiscoveryFile = folder.Write("nodes", $"127.0.0.1:{FreePorts.Take()}"),
                LoggerFactory = loggers,
                TimeProvider = clock,
            }
        );

        await Expect.UntilAsync(
            () =>
            {
                clock.Advance(TimeSpan.FromMilliseconds(100));
                return node.Tracker.IsReady;
            },
            "the node to be ready"
        );

        await Expect.UntilAsync(() => log.Entries.Any(entry => entry.Level >= LogLevel.Warning), "the logger to write the warning");
        var warning = Assert.Single(log.Entries, entry => entry.Level >= LogLevel.Warning);
        Assert.EndsWith(
            "is ready: alone, because no other node has responded. It will keep trying to connect.",
            warning.Text,
            StringComparison.Ordinal
        );
        Assert.Equal((1011, "NodeReadyAlone"), (log.EventIds[warning.Text].Id, log.EventIds[warning.Text].Name));
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Disposing_the_container_synchronously_stops_its_node(bool hasLogging, bool isReady)
    {
        var services = new ServiceCollection();
        if (hasLogging)
            services.AddLogging();
        Tracker tracker;
        using (var provider = services.AddPresenceTracker(options => options.NodePort = 0).BuildServiceProvider())
        {
            tracker = provider.GetRequiredService<Tracker>();
            if (isReady)
                await tracker.Ready.InTime();
        }

        Assert.True(!isReady || tracker.Stopped.IsCompletedSuccessfully);
        await tracker.Stopped.InTime();
    }

    private static async Task<(string Key, LeaveReason Reason)> LeftAsync(Subscription room)
    {
        var left = await room.NextEventAsync();
        return (left.Presence.Key, left.Reason);
    }
}
