using PresenceTracker.Protocol.Handovers;
using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>How a shard handles the lease that a stopping node offers.</summary>
public sealed class LeaseTakeOverTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly PresenceId Lease = new(Room, "alice", "lease:http");

    private readonly CoreDriver _core = WithPeer();

    [Fact]
    public void A_repeated_offer_changes_nothing()
    {
        var offer = Offer(expiresIn: Minute);
        Assert.Equal(4, Write(offer).Presence!.Term);

        Assert.Empty(Diffs(_core.Write(offer)));
    }

    [Fact]
    public void An_expired_lease_is_not_listed() => Assert.Null(Write(Offer(expiresIn: TimeSpan.Zero)).Presence);

    [Fact]
    public void An_offer_after_its_deadline_is_ignored()
    {
        var offer = Offer(expiresIn: Minute);
        _core.Advance(Minute / 2);

        Assert.Null(Write(offer).Presence);
    }

    [Theory]
    [InlineData(40, TrackStatus.NotTracked)]
    [InlineData(55, TrackStatus.Tracked)]
    public void An_ended_lease_is_taken_over_only_if_it_was_renewed_since(int remainingSeconds, TrackStatus expected)
    {
        Write(new WriteOperation.EndLease(Lease));
        _core.Advance(TimeSpan.FromSeconds(10));

        Assert.Equal(expected, Write(Offer(TimeSpan.FromSeconds(remainingSeconds))).Result.Status);
    }

    [Theory]
    [InlineData(40, 50)]
    [InlineData(55, 55)]
    public void An_offer_with_the_holders_term_wins_unless_the_holder_has_a_later_renewal(int remainingSeconds, int expectedSeconds)
    {
        var term = Write(Offer(expiresIn: Minute)).Presence!.Term;
        _core.Advance(TimeSpan.FromSeconds(10));
        var lease = Offer(TimeSpan.FromSeconds(remainingSeconds)).Lease with { Term = term };

        var held = Write(new WriteOperation.TakeOver(lease, "next", Until: _core.Now)).Lease!;

        Assert.Equal(TimeSpan.FromSeconds(expectedSeconds), held.RenewedAt + held.Duration - _core.Now);
    }

    private WriteOperation.TakeOver Offer(TimeSpan expiresIn) =>
        new(
            new OfferedLease(Lease, Meta.Empty, Minute, _core.Now + expiresIn, Term: 3)
            {
                Stamps = LeaseStamps.All(_core.Clock.Next() + (expiresIn - Minute)),
            },
            "ref",
            Until: _core.Now
        );

    private WriteResult Write(WriteOperation operation) => _core.Write(operation).OfType<ReplicationEffect.Written>().Single().Results[0];
}
