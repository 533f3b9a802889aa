using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>Tests how a shard dates the leases of a lost node, which stay listed as orphans until a node adopts them.</summary>
public sealed class OrphanTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Duration = 30 * Second;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Lease_of_a_holder_that_returns_and_is_lost_again_counts_from_the_second_loss(bool hasCaughtUp)
    {
        var core = WithPeerLease();
        core.Feed(new MembershipEffect.NodeDown(Other));
        core.Advance(0.1 * Second);
        core.Feed(new MembershipEffect.NodeReturned(PeerRecord));
        if (hasCaughtUp)
            core.ReportContext(1);
        core.Advance(23 * Second);

        var expiresAt = core.Now + Duration;
        core.Feed(new MembershipEffect.NodeDown(Other));
        var effects = core.Advance(Duration);

        var adopted = effects.OfType<ReplicationEffect.AdoptLeases>().SelectMany(adopt => adopt.Orphans);
        Assert.Equal(expiresAt, Assert.Single(adopted).ExpiresAt);
        Assert.Empty(Diffs(effects));
    }

    private static CoreDriver WithPeerLease()
    {
        var core = WithPeer();
        var lease = new Presence(PeerReplica, 1, new PresenceId(Room, "ann", "lease:http"), "r", Meta.Empty, TimeSpan.Zero, term: 1)
        {
            Stamps = LeaseStamps.All(core.Clock.Next()),
            Timing = new LeaseTiming(Duration, OutlivesNode: true),
        };
        var changes = new ReplicaChanges(PeerReplica, From: 0, To: 1, AsOf: 1, LatestVersion: 1, [lease], []);
        core.Feed(new GossipEffect.DeliverChanges(changes, Other, PushNumber: 1));
        return core;
    }
}
