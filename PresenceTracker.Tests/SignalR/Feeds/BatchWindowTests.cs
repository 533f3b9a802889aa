using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>The server collects a topic's changes for a window, or until a busy node's next tick, and sends them as one diff.</summary>
public sealed class BatchWindowTests
{
    private const int Subscribers = 10;

    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(500, 50)]
    [InlineData(20, 20)]
    public void The_topics_of_a_busy_node_share_one_tick_within_the_longest_window(int maxMs, int expectedMs)
    {
        var window = OnBusyNode(new() { DiffWindowMax = TimeSpan.FromMilliseconds(maxMs) });

        var tick = window.NextTick(Subscribers, isQuiet: false)!;
        _time.Advance(TimeSpan.FromMilliseconds(expectedMs - 1));
        Assert.Same(tick, window.NextTick(2 * Subscribers, isQuiet: false));
        Assert.False(tick.IsCompleted);

        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.True(tick.IsCompleted);
        Assert.False(window.NextTick(Subscribers, isQuiet: false)!.IsCompleted);
    }

    [Theory]
    [InlineData(100, 1)]
    [InlineData(0, 0)]
    [InlineData(200, 2)]
    public void A_window_that_the_application_has_set_stays_on_a_busy_node(int perConnectionMicroseconds, int expectedMs)
    {
        var window = OnBusyNode(new() { DiffWindowPerConnection = TimeSpan.FromMicroseconds(perConnectionMicroseconds) });

        Assert.Null(window.NextTick(Subscribers, isQuiet: false));
        Assert.Equal(expectedMs, window.ForSize(Subscribers).TotalMilliseconds);
    }

    [Fact]
    public void Topics_wait_for_a_tick_only_while_the_node_is_busy()
    {
        var pool = new VirtualThreadPool();
        var window = new BatchWindow(new PresenceHubOptions(), pool.Load, _time);
        Assert.Null(window.NextTick(Subscribers, isQuiet: false));

        pool.Run(TimeSpan.FromSeconds(1), delayMs: () => 5);
        Assert.NotNull(window.NextTick(Subscribers, isQuiet: false));

        pool.Run(TimeSpan.FromSeconds(1.1), delayMs: () => 0.1);
        Assert.Null(window.NextTick(Subscribers, isQuiet: false));
    }

    [Fact]
    public void A_large_topic_a_quiet_topic_and_an_event_stream_do_not_wait_for_the_tick()
    {
        var window = OnBusyNode(new());

        Assert.Null(window.NextTick(2_000, isQuiet: false));
        Assert.Equal(200, window.ForSize(2_000).TotalMilliseconds);
        Assert.False(window.IsQuiet(TimeSpan.FromMilliseconds(200), lastChanges: 1));
        Assert.True(window.IsQuiet(TimeSpan.FromMilliseconds(201), lastChanges: 1));
        Assert.Null(window.NextTick(Subscribers, isQuiet: true));
        Assert.Null(window.NextTick(subscribers: 0, isQuiet: false));
    }

    private BatchWindow OnBusyNode(PresenceHubOptions options) => new(options, VirtualThreadPool.Busy().Load, _time);
}
