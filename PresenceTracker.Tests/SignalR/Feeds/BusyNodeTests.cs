namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>A node is busy while work keeps waiting for a thread. Only then do its topics wait for a shared tick.</summary>
public sealed class BusyNodeTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData(0.05)]
    [InlineData(0.9)]
    public void A_node_whose_work_starts_within_a_millisecond_is_not_busy(double delayMs) =>
        Assert.Equal(TimeSpan.Zero, new VirtualThreadPool().Run(Minute, () => delayMs));

    [Fact]
    public void Garbage_collection_pauses_do_not_make_a_node_busy()
    {
        var probes = 0;

        Assert.Equal(TimeSpan.Zero, new VirtualThreadPool().Run(Minute, () => (++probes % 50) switch
                {
                    0 => 300,
                    < 4 => 3,
                    _ => 0.1,
                }));
    }

    [Theory]
    [InlineData(1.5, 120)]
    [InlineData(10, 130)]
    [InlineData(200, 830)]
    public void A_saturated_node_becomes_busy_quickly(double delayMs, int withinMs)
    {
        var pool = new VirtualThreadPool();

        pool.Run(TimeSpan.FromMilliseconds(withinMs), () => delayMs);

        Assert.True(pool.Load.IsBusy());
    }

    [Fact]
    public void A_node_stays_busy_while_its_probe_waits_for_seconds()
    {
        var pool = VirtualThreadPool.Busy();
        Assert.True(pool.Load.IsBusy());

        pool.Advance(TimeSpan.FromSeconds(5));

        Assert.True(pool.Load.IsBusy());
    }

    [Fact]
    public void A_node_stays_busy_when_batching_only_shortens_the_delay() =>
        Assert.InRange(VirtualThreadPool.Busy().Run(Minute, () => 0.4), Minute, 2 * Minute);

    [Fact]
    public void A_node_stops_being_busy_a_second_after_the_load_ends() =>
        Assert.Equal(1, VirtualThreadPool.Busy().Run(Minute, () => 0.1).TotalSeconds, tolerance: 0.02);

    [Fact]
    public void A_node_whose_changes_have_stopped_forgets_that_it_was_busy()
    {
        var pool = VirtualThreadPool.Busy();
        pool.FinishProbe(delayMs: 5);

        pool.Advance(TimeSpan.FromSeconds(1));

        Assert.False(pool.Load.IsBusy());
        pool.FinishProbe(delayMs: 300);
        Assert.False(pool.Load.IsBusy());
    }

    [Theory]
    [InlineData(0.1, 8, 10)]
    [InlineData(1.5, 120, 200)]
    public void The_pool_is_probed_at_most_200_times_per_second_and_rarely_while_it_is_quick(double delayMs, int min, int max)
    {
        var pool = new VirtualThreadPool();

        pool.Run(TimeSpan.FromSeconds(1), () => delayMs);

        Assert.InRange(pool.Probes, min, max);
    }
}
