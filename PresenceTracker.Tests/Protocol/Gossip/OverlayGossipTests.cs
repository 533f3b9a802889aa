using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests gossip in a large cluster, where digests go to overlay neighbors and changes are broadcast. A digest summarizes how much a node
/// has replicated. A replica is the data that one shard of one node writes. In the overlay, each node sends to only a few peers, its
/// neighbors. In a full mesh, it sends to all peers.
/// </summary>
public sealed class OverlayGossipTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Changes_are_broadcast_in_the_overlay_and_pushed_in_a_full_mesh()
    {
        var core = Synced(options: null, B, C);
        core.Feed(new GossipInput.NeighborsChanged([B]));
        var change = Delta(Replica(Self), from: 0, to: 1);

        Assert.Equal([new GossipEffect.Publish(change)], core.Push(change));

        core.Feed(new GossipInput.NeighborsChanged(null));
        Assert.Equal([B, C], core.Push(Delta(Replica(Self), from: 1, to: 2)).Receivers<GossipMessage.Push>().Order());
    }

    [Fact]
    public void Rounds_use_neighbors_and_every_tenth_round_adds_another_peer()
    {
        var peers = Enumerable.Range(0, 20).Select(i => Node($"peer{i:00}", counter: 1_000)).ToArray();
        var core = Synced(options: null, peers);
        core.Feed(new GossipInput.NeighborsChanged([peers[3], peers[7]]));
        core.AddReplica(Replica(peers[0]), context: 0);
        core.Advance(10 * Second);
        var before = core.Rounds;
        var roots = core.RootRecipientsDuringChanges(Replica(peers[0]), from: 1, to: 400);

        // Rounds are five times slower than in a full mesh.
        var rounds = core.Rounds - before;
        Assert.InRange(rounds, 40_000 / 1_100, 40_000 / 900);
        Assert.Equal(2 * rounds, roots.Count(peer => peer == peers[3] || peer == peers[7]));
        Assert.InRange(roots.Count(peer => peer != peers[3] && peer != peers[7]), (int)(rounds / 10), (int)(rounds / 10) + 1);
    }

    [Fact]
    public void Change_causes_as_many_rounds_in_the_overlay_as_in_a_full_mesh()
    {
        var core = Synced(options: null, B, C);
        core.Feed(new GossipInput.NeighborsChanged([B]));
        core.AddReplica(Replica(B), context: 0);
        core.Advance(20 * Second);
        var before = core.Rounds;

        core.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(1)));
        core.Advance(20 * Second);

        Assert.InRange(core.Rounds - before, 9, 13);
    }

    [Fact]
    public void Broadcast_is_delivered_to_its_shard_and_a_gap_is_pulled_from_the_forwarding_neighbor()
    {
        var core = WithReplica(Replica(D), context: 1, B, C);
        var change = Delta(Replica(D), from: 4, to: 5);

        Assert.Equal(
            [new GossipEffect.DeliverChanges(change, B, PushNumber: 0, IsBroadcast: true)],
            core.Feed(new GossipInput.BroadcastReceived(B, change))
        );

        var pull = Assert.Single(core.Feed(new GossipInput.GapFound(Replica(D), B)).Sent<GossipMessage.Pull>(B));
        Assert.Equal(Replica(D), pull.Replica);
    }

    [Fact]
    public void Broadcast_is_dropped_for_an_unknown_replica_and_is_a_violation_for_a_local_replica()
    {
        var core = WithReplica(Replica(Self), context: 3, B);

        Assert.Empty(core.Feed(new GossipInput.BroadcastReceived(B, Delta(Replica(D), from: 0, to: 1))));
        Assert.Equal(
            [new GossipEffect.ReportViolation(GossipViolation.OwnReplica, B)],
            core.Feed(new GossipInput.BroadcastReceived(B, Delta(Replica(Self), from: 3, to: 4)))
        );
    }
}
