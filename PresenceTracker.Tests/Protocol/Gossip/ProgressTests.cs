using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests the replication lag and flow control figures that the gossip core reports for monitoring. A digest summarizes how much a node has
/// replicated. A replica is the data that one shard of one node writes. Its context is the sequence number up to which a node has applied
/// it.
/// </summary>
public sealed class ProgressTests
{
    [Fact]
    public void Lag_counts_unapplied_operations_that_any_peer_has_reported()
    {
        var core = WithReplica(Replica(B), context: 5, B, C);
        core.AddReplica(Replica(B, shard: 1), context: 0);
        core.AddReplica(Replica(C), context: 3);

        core.Receive(B, new GossipMessage.Push(1, Delta(Replica(B), from: 5, to: 7)));
        Assert.Equal((2, 0), (LagOf(core, B), LagOf(core, C)));

        core.Receive(C, Digest(new(Replica(B, shard: 1), 4), new(Replica(B), 6), new(Replica(C), 3)));
        Assert.Equal((6, 0), (LagOf(core, B), LagOf(core, C)));

        core.Receive(B, new GossipMessage.PullReply(99, Replica(C), Delta(Replica(C), from: 3, to: 4, latestVersion: 10), Last: true));
        Assert.Equal((6, 7), (LagOf(core, B), LagOf(core, C)));

        core.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(6)));
        core.Feed(new GossipInput.ContextMoved(Replica(C), PositionAt(10)));
        Assert.Equal((5, 0), (LagOf(core, B), LagOf(core, C)));
        core.Feed(new GossipInput.ReplicaRemoved(Replica(B, shard: 1)));
        Assert.Equal(1, LagOf(core, B));
        core.Feed(new GossipInput.PeerGone(B));
        Assert.Equal([C], core.Progress().Select(peer => peer.Peer));
    }

    [Fact]
    public void Lag_ignores_invalid_digests_and_local_or_unknown_replicas()
    {
        var core = WithReplica(Replica(B), context: 5, B);
        core.AddReplica(Replica(Self), context: 5);

        core.Receive(C, Digest(new ReplicaContext(Replica(B), 9)));
        core.Receive(B, Digest(new(Replica(Self), 9), new(Replica(C), 9)));
        core.Receive(B, new GossipMessage.DigestContexts(3, [0], [new(Replica(B), 9)], Reply: false, Synced: true));

        Assert.Equal(new PeerProgress(B, 0, TimeSpan.Zero, 0, 0, IsBlocked: false), Assert.Single(core.Progress()));
    }

    [Fact]
    public void Lag_duration_grows_during_a_stall_but_not_under_steady_load()
    {
        var core = WithReplica(Replica(B), context: 0, B);
        for (var context = 1UL; context <= 50; context++)
        {
            core.Receive(B, Digest(new ReplicaContext(Replica(B), context)));
            core.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(context - 1)));
            core.Advance(TimeSpan.FromMilliseconds(100));
            Assert.InRange(core.Progress().Single().Behind, TimeSpan.FromMilliseconds(100), TimeSpan.FromMilliseconds(200));
        }

        core.Advance(TimeSpan.FromSeconds(3));
        Assert.InRange(core.Progress().Single().Behind, TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(3.2));
        core.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(50)));
        Assert.Equal(TimeSpan.Zero, core.Progress().Single().Behind);
    }

    [Fact]
    public void A_late_acknowledgement_does_not_block_the_pushes_to_a_stalled_peer()
    {
        var core = Synced(options: null, B);
        core.Push(Delta(Replica(Self), from: 0, to: 1));
        core.Feed(new GossipInput.PeerStalled(B));

        core.Advance(TimeSpan.FromSeconds(4));
        Assert.False(core.Progress().Single().IsBlocked);

        core.Advance(TimeSpan.FromSeconds(2));
        Assert.True(core.Progress().Single().IsBlocked);
    }

    [Fact]
    public void Progress_reports_unacknowledged_pushes_without_side_effects()
    {
        var core = Synced(options: null, B);
        core.Push(Delta(Replica(Self), from: 0, to: 1, bytes: 1_000), Delta(Replica(Self), from: 1, to: 2));
        var progress = core.Progress().Single();
        Assert.Equal((2, false), (progress.UnacknowledgedPushes, progress.IsBlocked));
        Assert.InRange(progress.UnacknowledgedBytes, 1_000, 1_500);

        core.Feed(new GossipInput.MessageReceived(B, new GossipMessage.PushAck(1)));
        Assert.Equal(1, core.Progress().Single().UnacknowledgedPushes);

        // Advance the clock without firing timers, so that only Progress sees the overdue push.
        core.Pause(TimeSpan.FromSeconds(2));
        Assert.True(core.Progress().Single().IsBlocked);
        var effects = core.Receive(B, new GossipMessage.PushAck(2));
        Assert.Empty(effects.Sent<GossipMessage.DigestRoot>());
        Assert.False(core.Progress().Single().IsBlocked);
    }

    [Fact]
    public void Rounds_are_counted()
    {
        var core = Synced(options: null, B);

        core.Advance(TimeSpan.FromSeconds(1));

        Assert.InRange(core.Rounds, 4, 7);
    }

    private static GossipMessage.DigestContexts Digest(params ReplicaContext[] contexts) =>
        new(1, [0, 1], [.. contexts], Reply: false, Synced: true);

    private static int LagOf(CoreDriver core, NodeId node) => (int)core.Progress().Single(peer => peer.Peer == node).Lag;
}
