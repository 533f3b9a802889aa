using static PresenceTracker.Tests.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Gossip;

// Tests a cold start, in which no node is synced yet. The oldest node, which has the lowest incarnation, must declare itself synced.
public sealed partial class SyncedTests
{
    [Fact]
    public void Oldest_node_of_a_cold_start_is_synced_when_all_seeds_have_responded()
    {
        var core = Joiner(seeds: 2, B, C);
        Equal(core, B, isSynced: false);
        Assert.Empty(Equal(core, C, isSynced: false).TimesSynced());

        Assert.Empty(core.Give(new GossipInput.SeedsPending(1)).TimesSynced());
        Assert.Equal([AmongPeers], core.Give(new GossipInput.SeedsPending(0)).TimesSynced());
    }

    [Fact]
    public void Oldest_node_waits_2_s_after_its_first_peer_if_a_seed_does_not_respond()
    {
        var core = Joiner(seeds: 2);
        core.Advance(3 * Second);
        core.Give(new GossipInput.PeerUp(B));
        core.Advance(1 * Second);
        Equal(core, B, isSynced: false);

        Assert.Empty(core.Advance(0.99 * Second).TimesSynced());
        Assert.Equal([AmongPeers], core.Advance(0.01 * Second).TimesSynced());
    }

    [Fact]
    public void Oldest_node_waits_for_a_digest_from_every_peer()
    {
        var core = Joiner(seeds: 2, B, C);
        core.Give(new GossipInput.SeedsPending(0));
        Assert.Empty(Equal(core, B, isSynced: false).TimesSynced());
        Assert.Empty(core.Advance(5 * Second).TimesSynced());

        // The failure detector eventually removes a peer that never responds.
        Assert.Equal([AmongPeers], core.Give(new GossipInput.PeerGone(C)).TimesSynced());
    }

    [Fact]
    public void Younger_node_waits_until_a_peer_is_synced()
    {
        var elder = Node("z", counter: 1);
        var core = Joiner(seeds: 1, elder, B);
        core.Give(new GossipInput.SeedsPending(0));
        Equal(core, elder, isSynced: false);
        Equal(core, B, isSynced: false);
        Assert.Empty(core.Advance(30 * Second).TimesSynced());

        Assert.Equal([AmongPeers], Equal(core, elder, isSynced: true).TimesSynced());
    }

    [Fact]
    public void Lower_address_is_synced_first_if_incarnations_are_equal()
    {
        var before = Joiner(seeds: 1, Self with { Address = "a" });
        before.Give(new GossipInput.SeedsPending(0));
        Assert.Empty(Equal(before, Self with { Address = "a" }, isSynced: false).TimesSynced());

        var after = Joiner(seeds: 1, Self with { Address = "z" });
        after.Give(new GossipInput.SeedsPending(0));
        Assert.Equal([AmongPeers], Equal(after, Self with { Address = "z" }, isSynced: false).TimesSynced());
    }

    [Fact]
    public void Node_that_raised_its_incarnation_no_longer_counts_as_the_oldest()
    {
        var core = Joiner(seeds: 1, B);
        var raised = Self with { Incarnation = Self.Incarnation with { Counter = 999 } };
        core.Hold(new ReplicaId(raised, 0, Epoch: 1), 0);
        core.Give(new GossipInput.SeedsPending(0));

        Assert.Empty(Equal(core, B, isSynced: false).TimesSynced());
    }
}
