using PresenceTracker.SignalR.Connections;

namespace PresenceTracker.Tests.SignalR.Connections;

public sealed class DrainPaceTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    [Theory]
    [InlineData(400, 20, 4)]
    [InlineData(8_000, 50, 18)]
    [InlineData(160_000, 1_000, 18)]
    public void Connections_move_in_even_slices_before_the_timeout(int connections, int slice, int seconds)
    {
        var pace = new DrainPace(connections, Timeout);
        var elapsed = pace.Notice;
        for (var remaining = connections; remaining > 0; remaining -= slice, elapsed += DrainPace.Interval)
            Assert.InRange(pace.NextSlice(elapsed, remaining, inFlight: 0), slice, slice + 1);

        Assert.Equal(TimeSpan.FromSeconds(seconds), elapsed);
    }

    [Fact]
    public void Drain_waits_for_slow_peers_and_then_catches_up_at_twice_the_pace_at_most()
    {
        var (pace, late) = (new DrainPace(8_000, Timeout), TimeSpan.FromSeconds(19));

        Assert.Equal(0, pace.NextSlice(late, remaining: 5_000, inFlight: 1_000));
        Assert.Equal(100, pace.NextSlice(late, remaining: 5_000, inFlight: 0));
    }
}
