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
    public void The_interval_settles_around_the_shortest_that_the_node_can_sustain(double sustainable, double min, double max)
    {
        // The wait is on target at that interval, and grows as the interval shrinks. It follows a new interval only after two seconds.
        var target = 0.045 * Math.Pow(sustainable, 0.2);
        List<double> intervals = [.. Enumerable.Range(0, 8).Select(_ => Sample(delay: 0.16))];
        while (intervals.Count < 400)
            intervals.Add(Sample(delay: target * sustainable / Math.Max(0.25, intervals[^8])));

        Assert.All(intervals.Skip(120), interval => Assert.InRange(interval, min, max));
    }

    /// <returns>The interval in seconds.</returns>
    private double Sample(double delay)
    {
        SheddingWaits? waits = _level.Interval > TimeSpan.Zero ? new(TimeSpan.FromSeconds(delay), Paused: TimeSpan.Zero) : null;
        _level.Record(TimeSpan.FromSeconds(delay), waits, _now += TimeSpan.FromMilliseconds(250));
        return _level.Interval.TotalSeconds;
    }
}
