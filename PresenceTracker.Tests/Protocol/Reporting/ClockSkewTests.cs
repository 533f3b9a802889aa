using PresenceTracker.Protocol.Reporting;

namespace PresenceTracker.Tests.Protocol.Reporting;

/// <summary>
/// Event times when the nodes' clocks differ. The events go to one receiver, such as a webhook. A reset makes the receiver discard its
/// earlier state, after which all current presences are reported again.
/// </summary>
public sealed class ClockSkewTests
{
    [Theory]
    [InlineData(5)]
    [InlineData(60)]
    public void Leave_is_later_than_its_join_if_a_node_with_a_slower_clock_has_taken_over(int skew)
    {
        var cluster = new ReportingScenario(nodes: 2, skewSeconds: [skew, 0]);
        cluster.Join(1, "bob");

        cluster.Stop(0);
        cluster.Leave(1, "bob");

        cluster.AssertConverges();
        var times = cluster.Reports.ToLookup(report => report.Event.IsLeave, report => report.Event.At);
        Assert.True(times[true].Min() > times[false].Max());
        Assert.Equal(0, cluster.Resets);
    }

    [Fact]
    public void Rolling_restart_of_an_idle_cluster_with_skewed_clocks_causes_no_reset()
    {
        var cluster = new ReportingScenario(nodes: 3, skewSeconds: [-30, 30, 0]);
        cluster.Join(2, "bob");
        cluster.Pass(seconds: 120);

        for (var slot = 0; slot < 3; slot++)
            cluster.Replace(slot);
        cluster.Join(0, "ann");

        cluster.AssertConverges("ann");
        Assert.Equal(0, cluster.Resets);
    }

    [Fact]
    public void Cluster_that_restarts_on_a_slow_machine_repeats_its_reset_when_the_fast_one_returns()
    {
        var cluster = new ReportingScenario(nodes: 2, running: 1, skewSeconds: [60, 0]);
        cluster.Join(0, "ann");
        cluster[0].End("crash");
        cluster.Start(1);
        cluster.Pass(seconds: 20);
        Assert.NotEmpty(cluster.OnlineAtReceiver);

        cluster.Start(0);

        cluster.AssertConverges();
    }

    [Theory]
    [InlineData(60_000, 1_061_000)]
    [InlineData(-60_000, 1_060_000)]
    public void Event_time_neither_jumps_nor_goes_back_when_the_system_clock_is_set(int step, long expected)
    {
        var clock = new ReportingClock();
        clock.Advance(default, 1_000_000);
        clock.Observe(1_060_000);

        clock.Advance(new MonotonicTime(TimeSpan.TicksPerSecond), 1_001_000 + step);

        Assert.Equal(expected, clock.UnixNow);
    }

    [Fact]
    public void Clock_that_is_more_than_five_minutes_ahead_is_not_followed()
    {
        var clock = new ReportingClock();
        clock.Advance(default, 1_000_000);

        clock.Observe(1_300_001);

        Assert.Equal(1_000_000, clock.UnixNow);
    }
}
