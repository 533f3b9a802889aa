namespace PresenceTracker.Tests.Protocol.Leases;

/// <summary>
/// Which ends of leases are remembered, and for how long. An end is an untrack of a lease. It is remembered in case the node that tracks
/// the lease missed it.
/// </summary>
public sealed class EndedLeasesTests
{
    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(20);

    private readonly EndedLeases _ended = new(max: 3, KeptFor);

    [Fact]
    public void Latest_end_of_a_lease_is_kept_when_an_earlier_one_is_evicted()
    {
        Assert.False(End("alice", seconds: 1));
        Assert.False(End("alice", seconds: 2));
        Assert.False(End("bob", seconds: 3));
        Assert.False(End("carol", seconds: 4));

        Assert.Equal([Stamp(2), Stamp(3), Stamp(4), null], Ends("alice", "bob", "carol", "dave"));
    }

    [Fact]
    public void Oldest_end_is_evicted_at_the_limit()
    {
        End("alice", seconds: 1);
        End("bob", seconds: 2);
        End("carol", seconds: 3);
        Assert.True(End("dave", seconds: 4));

        Assert.Equal([null, Stamp(2), Stamp(3), Stamp(4)], Ends("alice", "bob", "carol", "dave"));
    }

    [Fact]
    public void Expired_end_does_not_count_as_evicted()
    {
        End("alice", seconds: 1);
        End("bob", seconds: 2);
        End("carol", seconds: 3);

        Assert.False(End("dave", 2 + KeptFor.TotalSeconds));
        Assert.Equal([null, null, Stamp(3)], Ends("alice", "bob", "carol"));
    }

    [Fact]
    public void End_expires_even_if_no_other_lease_ends()
    {
        End("alice", seconds: 1);
        Assert.Equal(Stamp(1), EndOf("alice", KeptFor.TotalSeconds));
        Assert.Null(EndOf("alice", 1 + KeptFor.TotalSeconds));

        End("bob", 2 + KeptFor.TotalSeconds);
        Assert.Null(EndOf("bob", 2 + (2 * KeptFor.TotalSeconds)));
        Assert.True(_ended.IsEmpty);
    }

    [Fact]
    public void End_that_arrives_late_keeps_a_later_end_of_the_same_lease()
    {
        End("alice", seconds: 2);

        _ended.Add(new LeaseEnd(Id("alice"), Stamp(1)), At(3));

        Assert.Equal(Stamp(2), EndOf("alice"));
    }

    private static MonotonicTime At(double seconds) => new(TimeSpan.FromSeconds(seconds).Ticks);

    private static LeaseStamp Stamp(double seconds) => new(At(seconds).Ticks);

    private static PresenceId Id(string key) => new("room:1", key, "lease:http");

    /// <returns>Whether another end was evicted to make room.</returns>
    private bool End(string key, double seconds) => _ended.Add(new LeaseEnd(Id(key), Stamp(seconds)), At(seconds));

    private LeaseStamp? EndOf(string key, double seconds = 4) => _ended.EndOf(Id(key), At(seconds));

    private List<LeaseStamp?> Ends(params string[] keys) => [.. keys.Select(key => EndOf(key))];
}
