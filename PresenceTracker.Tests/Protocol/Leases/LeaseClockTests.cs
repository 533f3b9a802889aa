using PresenceTracker.Tests.Protocol.Replication;

namespace PresenceTracker.Tests.Protocol.Leases;

public sealed class LeaseClockTests
{
    private static readonly LeaseStamp Start = new(100 * TimeSpan.TicksPerDay);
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
        _clock.Synchronize(Start + Hour);
        _elapsed += Second;

        Assert.Equal(Start + Hour + Second, _clock.Next());
    }

    [Fact]
    public void Newcomer_that_is_an_hour_ahead_takes_the_time_of_the_cluster()
    {
        _clock.Synchronize(Start - Hour);
        _elapsed += Second;

        Assert.Equal(Start - Hour + Second, _clock.Next());
    }

    [Fact]
    public void Newcomer_keeps_its_time_if_the_delay_of_the_message_explains_the_difference()
    {
        _clock.Synchronize(Start + (Second / 10));

        Assert.Equal(Start + Second, _clock.Next());
    }

    [Fact]
    public void Clock_that_a_peer_knows_never_goes_back()
    {
        var first = _clock.Announce();

        _clock.Synchronize(Start - Hour);

        Assert.True(_clock.Next() > first);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    [InlineData(long.MaxValue)]
    public void Impossible_reading_changes_nothing(long ticks)
    {
        _clock.Synchronize(new LeaseStamp(ticks));

        Assert.False(_clock.IsAnnounced);
        Assert.Equal(Start + Second, _clock.Next());
    }

    [Theory]
    [InlineData(3600)]
    [InlineData(-3600)]
    [InlineData(-5)]
    public void Stamp_from_before_the_first_peer_keeps_its_age(int stepSeconds)
    {
        var before = _clock.Next();
        _elapsed += Hour;
        var reading = Start + _elapsed + (stepSeconds * Second);

        _clock.Synchronize(reading);

        Assert.Equal(reading - Hour, before);
        Assert.True(_clock.Next() > reading);
    }

    [Fact]
    public void Stamp_is_corrected_if_two_newcomers_answer_each_other_at_once()
    {
        var before = _clock.Next();
        _clock.Announce();

        _clock.Synchronize(Start + Second + Hour);

        Assert.Equal(Start + Second + Hour, before);
    }

    [Fact]
    public void Stamp_that_has_left_the_node_never_changes()
    {
        var shared = _clock.Next();
        _clock.Share();

        _clock.Synchronize(Start + Hour);
        _clock.Synchronize(Start + (2 * Hour));

        Assert.Equal(Start + Second, shared);
    }

    [Fact]
    public void Presence_of_a_newcomer_carries_no_time_of_its_wall_clock()
    {
        var lease = new Presence(CoreDriver.PeerReplica, 1, new("room:1", "ann", "lease:1"), "ref", Meta.Empty, TimeSpan.Zero, term: 1)
        {
            Stamps = LeaseStamps.All(_clock.Next()),
        };

        Assert.Equal(LeaseStamps.All(new LeaseStamp(1)), lease.Stamps);
    }
}
