namespace PresenceTracker.Tests.Protocol.Leases;

public sealed class LeaseClockTests
{
    private static readonly MonotonicTime Start = new(100 * TimeSpan.TicksPerDay);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly LeaseClock _clock;
    private TimeSpan _elapsed = Second;

    public LeaseClockTests() => _clock = new LeaseClock(Start, () => _elapsed);

    [Fact]
    public void Readings_rise_although_no_time_passes() => Assert.True(_clock.Next() < _clock.Next());

    [Fact]
    public void Clock_keeps_pace_with_a_peer_that_is_ahead()
    {
        _clock.Observe(Start + Hour);
        _elapsed += Second;

        Assert.Equal(Start + Hour + Second, _clock.Next());
    }

    [Fact]
    public void Newcomer_that_is_an_hour_ahead_takes_the_time_of_the_cluster()
    {
        _clock.Observe(Start + -Hour);
        _elapsed += Second;

        Assert.Equal(Start + -Hour + Second, _clock.Next());
    }

    [Fact]
    public void Newcomer_keeps_its_time_if_the_delay_of_the_message_explains_the_difference()
    {
        _clock.Observe(Start + (Second / 10));

        Assert.Equal(Start + Second, _clock.Next());
    }

    [Fact]
    public void Clock_that_was_used_never_goes_back()
    {
        var first = _clock.Next();

        _clock.Observe(Start + -Hour);

        Assert.True(_clock.Next() > first);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    [InlineData(long.MaxValue)]
    public void Impossible_reading_changes_nothing(long ticks)
    {
        _clock.Observe(new MonotonicTime(ticks));

        Assert.False(_clock.IsInUse);
        Assert.Equal(Start + Second, _clock.Next());
    }

    [Fact]
    public void Reading_from_before_a_long_step_keeps_its_age()
    {
        var before = _clock.Next();
        _elapsed += Second;

        _clock.Observe(Start + Hour);

        Assert.Equal(Start + Hour + -Second, _clock.Rebase(before));
        Assert.Equal(Start + Hour, _clock.Rebase(Start + Hour));
    }
}
