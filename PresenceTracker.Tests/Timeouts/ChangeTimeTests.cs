using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Timeouts;

/// <summary>"Joins, leaves and updates" in docs/reference/timeouts.md.</summary>
public sealed class ChangeTimeTests : VirtualNodesTest
{
    [Theory]
    [InlineData("auto", 0)]
    [InlineData("5ms", 5)]
    public async Task A_change_is_pushed_to_every_node_at_once_and_a_burst_waits_only_for_a_fixed_window(string window, int waitMs)
    {
        var nodes = await StartClusterAsync($"presence.flush-window = {window}");
        var times = new List<TimeSpan>();

        for (var change = 0; change < 20; change++)
            times.Add(await SpreadAsync(nodes, $"user {change}"));

        Assert.Equal(TimeSpan.Zero, times[0]);
        Assert.Equal(TimeSpan.FromMilliseconds(waitMs), times.Max());
    }

    [Fact]
    public async Task Without_push_a_change_reaches_every_node_within_250_ms()
    {
        var nodes = await StartClusterAsync("presence.gossip.push-enabled = off");

        for (var change = 0; change < 10; change++)
            Assert.InRange(await SpreadAsync(nodes, $"user {change}"), TimeSpan.Zero, TimeSpan.FromMilliseconds(250));
    }

    [Fact]
    public async Task A_change_whose_push_is_lost_reaches_every_node_within_2_s()
    {
        var nodes = await StartClusterAsync();
        var transport = InMemoryTransport.Of(nodes[0].Tracker);

        transport.LosesFrames = true;
        await nodes[0].Tracker.TrackAsync(Room, "ann", Owner.Connection("tab")).InTime();
        await Time.AdvanceAsync(TimeSpan.Zero);
        transport.LosesFrames = false;

        Assert.DoesNotContain(nodes[1..], node => node.Tracker.IsOnline("ann"));
        Assert.InRange(await Time.UntilAsync(() => nodes.All(node => node.Tracker.IsOnline("ann"))), TimeSpan.Zero, Seconds(2));
    }

    [Fact]
    public async Task A_small_room_shows_a_join_and_a_leave_at_once_and_a_second_update_after_100_ms()
    {
        var app = await StartAppAsync();
        var (screen, ann) = (await WatchAsync(app), DisposeAfterTest(await SignalRClient.ConnectAsync(app)));

        var joined = ann.JoinAsync(Room, "ann");
        Assert.Equal(TimeSpan.Zero, await Time.UntilAsync(() => screen.Shows("ann")));
        await Time.RunAsync(joined);
        await Time.AdvanceAsync(Seconds(1));

        Assert.Equal(TimeSpan.Zero, await UpdateAsync("away"));
        Assert.Equal(Seconds(0.1), await UpdateAsync("back"));

        var left = ann.CallAsync("Leave", Room);
        Assert.Equal(TimeSpan.Zero, await Time.UntilAsync(() => !screen.Shows("ann")));
        await Time.RunAsync(left);

        async Task<TimeSpan> UpdateAsync(string status)
        {
            var before = screen.RefsOf("ann").Single();
            await ann.CallAsync("Update", Room, new { status });
            return await Time.UntilAsync(() => screen.RefsOf("ann").Single() != before);
        }
    }

    [Fact]
    public async Task A_large_room_shows_a_change_within_500_ms()
    {
        // The watcher counts as 100,000 connections.
        var app = await StartAppAsync(services => services.Configure<PresenceHubOptions>(hub => hub.DiffWindowPerConnection *= 100_000));
        var screen = await WatchAsync(app);
        await app.Tracker.TrackAsync(Room, "ann", LongLease).InTime();
        await Time.UntilAsync(() => screen.Shows("ann"));

        await app.Tracker.TrackAsync(Room, "bob", LongLease).InTime();

        Assert.Equal(Seconds(0.5), await Time.UntilAsync(() => screen.Shows("bob")));
    }

    [Fact]
    public async Task A_count_shows_a_change_within_1_s()
    {
        var app = await StartAppAsync();
        var screen = await WatchAsync(app, client => client.CallAsync("WatchCount", Room));
        await app.Tracker.TrackAsync(Room, "ann", LongLease).InTime();
        Assert.InRange(await Time.UntilAsync(() => screen.Count == 1), TimeSpan.Zero, Seconds(1));

        await app.Tracker.TrackAsync(Room, "bob", LongLease).InTime();

        Assert.Equal(Seconds(1), await Time.UntilAsync(() => screen.Count == 2));
    }

    private async Task<TimeSpan> SpreadAsync(PresenceNode[] nodes, string key)
    {
        await nodes[0].Tracker.TrackAsync(Room, key, Owner.Connection("tab")).InTime();
        return await Time.UntilAsync(() => nodes.All(node => node.Tracker.IsOnline(key)));
    }
}
