using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>The window is how long the server collects a topic's changes before it sends them to clients as one diff.</summary>
public sealed class BatchWindowTests
{
    private const int Subscribers = 10;

    [Theory]
    [InlineData(10, null, 500, 1)]
    [InlineData(150, null, 500, 50)]
    [InlineData(5_000, null, 500, 50)]
    [InlineData(150, null, 20, 20)]
    [InlineData(150, 100, 500, 1)]
    [InlineData(150, 0, 500, 0)]
    [InlineData(150, 200, 500, 2)]
    public void The_window_of_a_busy_node_follows_the_rate_within_the_options(
        int perSecond,
        int? perConnectionMicroseconds,
        int maxMs,
        int expectedMs
    )
    {
        var options = new PresenceHubOptions { DiffWindowMax = TimeSpan.FromMilliseconds(maxMs) };
        if (perConnectionMicroseconds is { } microseconds)
            options.DiffWindowPerConnection = TimeSpan.FromMicroseconds(microseconds);
        var window = new BatchWindow(options, VirtualThreadPool.Busy().Load);

        RunAt(window, perSecond);

        Assert.Equal(expectedMs, window.For(Subscribers).TotalMilliseconds);
    }

    [Fact]
    public void The_rate_widens_the_window_only_while_the_node_is_busy()
    {
        var pool = new VirtualThreadPool();
        var window = new BatchWindow(new PresenceHubOptions(), pool.Load);
        RunAt(window, perSecond: 5_000);
        Assert.Equal(1, window.For(Subscribers).TotalMilliseconds);
        Assert.Equal(200, window.For(2_000).TotalMilliseconds);

        pool.Run(TimeSpan.FromSeconds(1), delayMs: () => 5);
        RunAt(window, perSecond: 5_000);
        Assert.Equal(50, window.For(Subscribers).TotalMilliseconds);

        pool.Run(TimeSpan.FromSeconds(1.1), delayMs: () => 0.1);
        Assert.Equal(1, window.For(Subscribers).TotalMilliseconds);
    }

    [Fact]
    public void A_large_topic_keeps_its_wider_window_and_a_pause_ends_the_batching_of_a_small_one()
    {
        var window = new BatchWindow(new PresenceHubOptions(), VirtualThreadPool.Busy().Load);
        RunAt(window, perSecond: 150);
        Assert.Equal(200, window.For(2_000).TotalMilliseconds);
        Assert.Equal(TimeSpan.Zero, window.For(0));

        window.Record(diffs: 1, TimeSpan.FromSeconds(1));

        Assert.Equal(1, window.For(Subscribers).TotalMilliseconds);
    }

    [Fact]
    public void A_writer_that_waits_for_each_of_its_changes_does_not_widen_the_window()
    {
        var window = new BatchWindow(new PresenceHubOptions(), VirtualThreadPool.Busy().Load);
        for (var change = 0; change < 1_000; change++)
        {
            window.Record(diffs: 1, window.For(Subscribers));
            Assert.InRange(window.For(Subscribers).TotalMilliseconds, 1, 4);
        }
    }

    private static void RunAt(BatchWindow window, int perSecond)
    {
        var interval = TimeSpan.FromSeconds(1) / perSecond;
        for (var batch = 0; batch < 100; batch++)
        {
            var diffs = Math.Max(1, (int)(window.For(Subscribers) / interval));
            window.Record(diffs, diffs * interval);
        }
    }
}
