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

        Assert.Equal([0.375, 0.375, 0.25], [Sample(delay: 3), Sample(delay: 0.05), Sample(delay: 0.05)]);
    }

    [Theory]
    [InlineData(0.4, 0.375, 0.5)]
    [InlineData(1.2, 1, 1.5)]
    [InlineData(1.5, 1.5, 2)]
    public void The_interval_settles_around_the_shortest_that_the_node_can_sustain(double sustainable, double min, double max)
    {
        // The wait is on target at that interval, and grows as the interval shrinks.
        List<double> intervals = [0];
        while (intervals.Count < 200)
            intervals.Add(Sample(delay: 0.15 * sustainable / Math.Max(0.25, intervals[^1])));

        Assert.All(intervals.Skip(40), interval => Assert.InRange(interval, min, max));
    }

    /// <returns>The interval in seconds.</returns>
    private double Sample(double delay)
    {
        _level.Record(TimeSpan.FromSeconds(delay), paused: TimeSpan.Zero, _now += TimeSpan.FromMilliseconds(250));
        return _level.Interval.TotalSeconds;
    }
}
