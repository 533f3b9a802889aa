using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

// Tests a cold start, in which no node is synced yet. The oldest node, which has the lowest incarnation, must declare itself synced.
public sealed partial class SyncedTests
{
    [Fact]
    public void Oldest_node_of_a_cold_start_is_synced_when_all_seeds_have_responded()
    {
        var core = Joiner(seeds: 2, B, C);
        ReceiveEqual(core, B, isSynced: false);
        Assert.Empty(ReceiveEqual(core, C, isSynced: false).SyncedEffects());

        Assert.Empty(core.Feed(new GossipInput.SeedsPending(1)).SyncedEffects());
        Assert.Equal([SyncedNotAlone], core.Feed(new GossipInput.SeedsPending(0)).SyncedEffects());
    }

    [Fact]
    public void Oldest_node_waits_2_s_after_its_first_peer_if_a_seed_does_not_respond()
    {
        var core = Joiner(seeds: 2);
        core.Advance(3 * Second);
        core.Feed(new GossipInput.PeerUp(B));
        core.Advance(1 * Second);
        ReceiveEqual(core, B, isSynced: false);

        Assert.Empty(core.Advance(0.99 * Second).SyncedEffects());
        Assert.Equal([SyncedNotAlone], core.Advance(0.01 * Second).SyncedEffects());
    }

    [Fact]
    public void Oldest_node_waits_for_a_digest_from_every_peer()
    {
        var core = Joiner(seeds: 2, B, C);
        core.Feed(new GossipInput.SeedsPending(0));
        Assert.Empty(ReceiveEqual(core, B, isSynced: false).SyncedEffects());
        Assert.Empty(core.Advance(5 * Second).SyncedEffects());

        // The failure detector eventually removes a peer that never responds.
        Assert.Equal([SyncedNotAlone], core.Feed(new GossipInput.PeerGone(C)).SyncedEffects());
    }

    [Fact]
    public void Younger_node_waits_until_a_peer_is_synced()
    {
        var older = Node("z", counter: 1);
        var core = Joiner(seeds: 1, older, B);
        core.Feed(new GossipInput.SeedsPending(0));
        ReceiveEqual(core, older, isSynced: false);
        ReceiveEqual(core, B, isSynced: false);
        Assert.Empty(core.Advance(30 * Second).SyncedEffects());

        Assert.Equal([SyncedNotAlone], ReceiveEqual(core, older, isSynced: true).SyncedEffects());
    }

    [Fact]
    public void Lower_address_is_synced_first_if_incarnations_are_equal()
    {
        var before = Joiner(seeds: 1, Self with { Address = "a" });
        before.Feed(new GossipInput.SeedsPending(0));
        Assert.Empty(ReceiveEqual(before, Self with { Address = "a" }, isSynced: false).SyncedEffects());

        var after = Joiner(seeds: 1, Self with { Address = "z" });
        after.Feed(new GossipInput.SeedsPending(0));
        Assert.Equal([SyncedNotAlone], ReceiveEqual(after, Self with { Address = "z" }, isSynced: false).SyncedEffects());
    }

    [Fact]
    public void Node_that_raised_its_incarnation_no_longer_counts_as_the_oldest()
    {
        var core = Joiner(seeds: 1, B);
        var raised = Self with { Incarnation = Self.Incarnation with { Counter = 999 } };
        core.AddReplica(new ReplicaId(raised, 0, Epoch: 1), 0);
        core.Feed(new GossipInput.SeedsPending(0));

        Assert.Empty(ReceiveEqual(core, B, isSynced: false).SyncedEffects());
    }
}
