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
        // The shed connections wait 200 ms throughout, which shows that the node is still overloaded.
        var target = 0.045 * Math.Pow(sustainable, 0.2);
        List<double> intervals = [.. Enumerable.Range(0, 8).Select(_ => Sample(delay: 0.16))];
        while (intervals.Count < 400)
            intervals.Add(Sample(delay: target * sustainable / Math.Max(0.25, intervals[^8]), shedConnections: 0.2));

        Assert.All(intervals.Skip(120), interval => Assert.InRange(interval, min, max));
    }

    [Fact]
    public void Shedding_with_rare_slow_waits_is_sustained_after_30_s()
    {
        Assert.Equal([0, 0.25], [Sample(delay: 0.16), Sample(delay: 0.16)]);
        for (var sample = 2; sample <= 120; sample++)
            Sample(delay: sample == 36 ? 0.16 : 0.149);
        Assert.False(_level.IsSustained);

        Sample(delay: 0.149);

        Assert.True(_level.IsSustained);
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
