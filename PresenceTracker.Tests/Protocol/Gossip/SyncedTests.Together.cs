using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

// Tests a cold start, in which no node is synced (caught up with the cluster) yet, so the oldest node must declare itself synced. It is the
// one with the lowest incarnation, a number that identifies one run of a process. A digest is a summary of a peer's state.
public sealed partial class SyncedTests
{
    [Fact]
    public void Oldest_node_of_a_cold_start_is_synced_when_all_seeds_have_responded()
    {
        var core = Joiner(seeds: 2, B, C);
        ReceiveEqualDigest(core, B, isSynced: false);
        Assert.Empty(ReceiveEqualDigest(core, C, isSynced: false).SyncedEffects());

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
        ReceiveEqualDigest(core, B, isSynced: false);

        Assert.Empty(core.Advance(0.99 * Second).SyncedEffects());
        Assert.Equal([SyncedNotAlone], core.Advance(0.01 * Second).SyncedEffects());
    }

    [Fact]
    public void Oldest_node_waits_for_a_digest_from_every_peer()
    {
        var core = Joiner(seeds: 2, B, C);
        core.Feed(new GossipInput.SeedsPending(0));
        Assert.Empty(ReceiveEqualDigest(core, B, isSynced: false).SyncedEffects());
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
        ReceiveEqualDigest(core, older, isSynced: false);
        ReceiveEqualDigest(core, B, isSynced: false);
        Assert.Empty(core.Advance(30 * Second).SyncedEffects());

        Assert.Equal([SyncedNotAlone], ReceiveEqualDigest(core, older, isSynced: true).SyncedEffects());
    }

    [Fact]
    public void Lower_address_is_synced_first_if_incarnations_are_equal()
    {
        var before = Joiner(seeds: 1, Self with { Address = "a" });
        before.Feed(new GossipInput.SeedsPending(0));
        Assert.Empty(ReceiveEqualDigest(before, Self with { Address = "a" }, isSynced: false).SyncedEffects());

        var after = Joiner(seeds: 1, Self with { Address = "z" });
        after.Feed(new GossipInput.SeedsPending(0));
        Assert.Equal([SyncedNotAlone], ReceiveEqualDigest(after, Self with { Address = "z" }, isSynced: false).SyncedEffects());
    }

    [Fact]
    public void Node_that_raised_its_incarnation_no_longer_counts_as_the_oldest()
    {
        var core = Joiner(seeds: 1, B);
        var raised = Self with { Incarnation = Self.Incarnation with { Counter = 999 } };
        core.AddReplica(new ReplicaId(raised, 0, Epoch: 1), context: 0);
        core.Feed(new GossipInput.SeedsPending(0));

        Assert.Empty(ReceiveEqualDigest(core, B, isSynced: false).SyncedEffects());
    }
}
