using PresenceTracker.Load;

namespace PresenceTracker.Tests.Library.Load;

public sealed class SheddingLevelTests
{
    private readonly SheddingLevel _level = new();
    private MonotonicTime _now;

    [Fact]
    public void One_pause_raises_the_interval_by_half_and_only_briefly()
    {
        Assert.Equal([0, 0.25], [Sample(delay: 0.16), Sample(delay: 0.16)]);

        Assert.Equal([0.375, 0.375, 0.25], [Sample(delay: 3), Sample(delay: 0), Sample(delay: 0)]);
    }

    [Theory]
    [InlineData(0.4, 0.375, 0.5)]
    [InlineData(1.2, 1, 1.5)]
    [InlineData(1.5, 1.5, 2)]
    public void The_interval_settles_around_the_shortest_that_the_node_can_sustain(double sustainable, double min, double max) =>
        Assert.All(Overload(sustainable, lagSamples: 1).Skip(40), interval => Assert.InRange(interval, min, max));

    [Theory]
    [InlineData(0.4, 0.375, 0.5)]
    [InlineData(1.2, 1, 1.5)]
    [InlineData(1.5, 1.5, 2)]
    public void The_interval_also_settles_if_the_wait_follows_it_two_seconds_later(double sustainable, double min, double max) =>
        Assert.All(Overload(sustainable, lagSamples: 8).Skip(120), interval => Assert.InRange(interval, min, max));

    [Theory]
    [InlineData(9, false)]
    [InlineData(11, true)]
    public void An_overload_is_sustained_only_if_a_wait_is_slow_after_10_s(int lastSlowSecond, bool isSustained)
    {
        Assert.Equal([0, 0.25], [Sample(delay: 0.16), Sample(delay: 0.16)]);

        for (var sample = 1; sample <= 124; sample++)
            Sample(delay: sample == lastSlowSecond * 4 ? 0.16 : 0.149);

        Assert.Equal((true, isSustained), (_level.Interval > TimeSpan.Zero, _level.IsSustained));
    }

    // The wait of other work is on target at the sustainable interval, and grows as the interval shrinks. The shed connections wait
    // 200 ms throughout, so the node stays overloaded.
    private List<double> Overload(double sustainable, int lagSamples)
    {
        var target = 0.045 * Math.Pow(sustainable, 0.2);
        List<double> intervals = [.. Enumerable.Range(0, Math.Max(2, lagSamples)).Select(_ => Sample(delay: 0.16))];
        while (intervals.Count < 400)
            intervals.Add(Sample(delay: target * sustainable / Math.Max(0.25, intervals[^lagSamples]), shedConnections: 0.2));
        return intervals;
    }

    /// <returns>The interval in seconds.</returns>
    private double Sample(double delay, double shedConnections = 0)
    {
        SheddingWaits? waits =
            _level.Interval > TimeSpan.Zero ? new(TimeSpan.FromSeconds(delay), TimeSpan.FromSeconds(shedConnections)) : null;
        _level.Record(TimeSpan.FromSeconds(delay), waits, _now += TimeSpan.FromMilliseconds(250));
        return _level.Interval.TotalSeconds;
    }
}
