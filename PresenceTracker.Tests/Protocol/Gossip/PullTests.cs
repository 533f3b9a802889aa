using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;
using static PresenceTracker.Tests.Protocol.Gossip.PullSteps;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests pulls, which request missing changes from a peer. A replica is the data that one shard of one node writes, and a node's context
/// for it is the sequence number up to which the node has applied it. A violation is invalid input from a peer, which the node counts
/// instead of throwing. A response consists of deltas (ranges of changes) or chunks (parts of a snapshot). Its <c>latestVersion</c> is the
/// last change that the peer has.
/// </summary>
public sealed class PullTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Higher_context_is_pulled_from_the_current_position()
    {
        var core = Synced(options: null, B);
        core.Feed(new GossipInput.ReplicaAdded(Wanted, PositionAt(5, snapshotReceivedTo: 8)));

        var pull = Assert.Single(PeerReportsSequence(core, B, 9).Sent<GossipMessage.Pull>(B));

        Assert.Equal((Wanted, PositionAt(5, snapshotReceivedTo: 8)), (pull.Replica, pull.Position));
    }

    [Fact]
    public void An_equal_or_lower_context_is_not_pulled()
    {
        var core = CoreAtSequence5(B);

        Assert.Empty(PeerReportsSequence(core, B, 5).Sent<GossipMessage.Pull>());
        Assert.Empty(PeerReportsSequence(core, B, 4).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void One_pull_is_outstanding_per_replica()
    {
        var core = CoreAtSequence5(B, C);
        Assert.Single(PeerReportsSequence(core, B, 9).Sent<GossipMessage.Pull>());

        Assert.Empty(PeerReportsSequence(core, C, 10).Sent<GossipMessage.Pull>());
        Assert.Empty(core.Feed(new GossipInput.GapFound(Wanted, C)).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Gap_is_pulled_immediately_from_the_sender_of_the_push()
    {
        var core = CoreAtSequence5(B, C);

        Assert.Equal([C], core.Feed(new GossipInput.GapFound(Wanted, C)).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Gap_is_not_pulled_for_an_unknown_replica_or_from_an_unknown_peer()
    {
        var core = CoreAtSequence5(B);

        Assert.Empty(core.Feed(new GossipInput.GapFound(Wanted, C)));
        Assert.Empty(core.Feed(new GossipInput.GapFound(Replica(C), B)));
    }

    [Fact]
    public void Pull_ends_when_the_shard_has_applied_all_parts_of_the_response()
    {
        var core = CoreAtSequence5(B);
        var token = PullToken(PeerReportsSequence(core, B, 9));

        Assert.Equal(
            [new GossipEffect.DeliverChanges(Delta(Wanted, from: 5, to: 7, latestVersion: 9), B, PushNumber: 0)],
            Reply(core, B, token, Delta(Wanted, from: 5, to: 7, latestVersion: 9))
        );
        Reply(core, B, token, Delta(Wanted, from: 7, to: 9), isLast: true);
        Assert.Empty(ShardAppliesUpTo(core, 7).Sent<GossipMessage.Pull>());
        Assert.Empty(ShardAppliesUpTo(core, 9).Sent<GossipMessage.Pull>());
        Assert.Empty(core.Advance(5 * Second).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Pull_continues_from_the_new_position_if_the_peer_has_more()
    {
        var core = CoreAtSequence5(B, C);
        var token = PullToken(PeerReportsSequence(core, B, 9));
        PeerReportsSequence(core, C, 30);
        Assert.Empty(Reply(core, B, token, Chunk(Wanted, from: 0, to: 4, asOf: 20), isLast: true).Sent<GossipMessage.Pull>());

        var effects = core.Feed(new GossipInput.ContextMoved(Wanted, PositionAt(5, snapshotReceivedTo: 5)));

        Assert.Equal(PositionAt(5, snapshotReceivedTo: 5), Assert.Single(effects.Sent<GossipMessage.Pull>(B)).Position);
    }

    [Fact]
    public void Next_pull_waits_for_the_last_part_of_the_response()
    {
        var core = CoreAtSequence5(B);
        var token = PullToken(PeerReportsSequence(core, B, 9));
        Reply(core, B, token, Delta(Wanted, from: 5, to: 7, latestVersion: 9));

        Assert.Empty(ShardAppliesUpTo(core, 7).Sent<GossipMessage.Pull>());
        Assert.Single(
            Reply(core, B, token, changes: Delta(Wanted, from: 5, to: 7, latestVersion: 9), isLast: true).Sent<GossipMessage.Pull>()
        );
    }

    [Fact]
    public void Next_pull_waits_until_the_context_reaches_the_end_of_the_delta()
    {
        var core = Synced(options: null, B);
        core.Feed(new GossipInput.ReplicaAdded(Wanted, PositionAt(5, snapshotReceivedTo: 100)));
        var token = PullToken(PeerReportsSequence(core, B, 9));
        Assert.Empty(Reply(core, B, token, Delta(Wanted, from: 5, to: 9, latestVersion: 20), isLast: true).Sent<GossipMessage.Pull>());

        var effects = core.Feed(new GossipInput.ContextMoved(Wanted, PositionAt(9, snapshotReceivedTo: 100)));
        Assert.Single(effects.Sent<GossipMessage.Pull>(B));
    }

    [Fact]
    public void Late_response_is_applied_but_does_not_end_the_retry_to_another_peer()
    {
        var core = CoreAtSequence5(B, C);
        var stale = PullToken(PeerReportsSequence(core, B, FarAhead));
        PeerReportsSequence(core, C, FarAhead);
        var current = PullToken(core.Advance(Second));

        var effects = Reply(core, B, stale, Delta(Wanted, from: 5, to: 6, latestVersion: 9), isLast: true);
        Assert.Equal([new GossipEffect.DeliverChanges(Delta(Wanted, from: 5, to: 6, latestVersion: 9), B, PushNumber: 0)], effects);
        Assert.Empty(ShardAppliesUpTo(core, 6).Sent<GossipMessage.Pull>());

        // Another peer cannot end it either, even if it guesses the token.
        Assert.Empty(Reply(core, B, current, changes: null, isLast: true));
        Assert.Empty(core.Advance(0.99 * Second).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Late_response_does_not_end_a_later_pull_from_the_same_peer()
    {
        var core = CoreAtSequence5(B, C);
        var stale = PullToken(PeerReportsSequence(core, B, FarAhead));
        core.Advance(Second);
        PeerReportsSequence(core, B, FarAhead);
        PeerReportsSequence(core, C, FarAhead);

        Assert.Empty(Reply(core, B, stale, changes: null, isLast: true));
    }

    [Fact]
    public void Timer_of_a_completed_pull_is_ignored()
    {
        var core = CoreAtSequence5(B, C);
        var token = PullToken(PeerReportsSequence(core, B, FarAhead));
        core.Advance(0.5 * Second);
        Reply(core, B, token, Delta(Wanted, from: 5, FarAhead), isLast: true);
        ShardAppliesUpTo(core, FarAhead);
        PeerReportsSequence(core, B, 2 * FarAhead);
        PeerReportsSequence(core, C, 2 * FarAhead);

        // The first pull's timer would be due now.
        Assert.Empty(core.Advance(0.6 * Second).Sent<GossipMessage.Pull>());
        Assert.Equal([C], core.Advance(0.4 * Second).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Empty_response_moves_the_pull_to_another_peer()
    {
        var core = CoreAtSequence5(B, C);
        var token = PullToken(PeerReportsSequence(core, B, FarAhead + 1));
        PeerReportsSequence(core, C, FarAhead);

        Assert.Equal([C], Reply(core, B, token, changes: null, isLast: true).Receivers<GossipMessage.Pull>());
        Assert.Empty(core.Advance(5 * Second).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Response_without_new_data_does_not_cause_another_pull()
    {
        var core = CoreAtSequence5(B);
        var token = PullToken(PeerReportsSequence(core, B, 9));

        Assert.Empty(Reply(core, B, token, Delta(Wanted, from: 0, to: 5, latestVersion: 9), isLast: true).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Pull_moves_to_another_peer_immediately_when_its_source_is_gone()
    {
        var core = CoreAtSequence5(B, C);
        PeerReportsSequence(core, B, 9);
        PeerReportsSequence(core, C, 8);

        Assert.Equal([C], core.Feed(new GossipInput.PeerGone(B)).Receivers<GossipMessage.Pull>());
        Assert.Empty(core.Feed(new GossipInput.PeerGone(C)).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Pulls_stop_when_their_replica_is_removed()
    {
        var core = CoreAtSequence5(B, C);
        var token = PullToken(PeerReportsSequence(core, B, 9));
        PeerReportsSequence(core, C, 9);
        core.Feed(new GossipInput.ReplicaRemoved(Wanted));

        Assert.Empty(Reply(core, B, token, Delta(Wanted, from: 5, to: 7, latestVersion: 9), isLast: true));
        Assert.Empty(core.Advance(5 * Second).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Concurrent_pulls_are_limited_and_queued_pulls_start_as_others_end()
    {
        var core = Synced(new GossipOptions { PullsMax = 2 }, B);
        for (var shard = 0; shard < 4; shard++)
        {
            core.AddReplica(Replica(D, shard), context: 0);
        }

        ReplicaContext[] offers = [.. Enumerable.Range(0, 4).Select(shard => new ReplicaContext(Replica(D, shard), 3))];
        var first = core.Receive(B, new GossipMessage.DigestContexts(1, [0, 1, 2, 3], [.. offers], Reply: false, Synced: true))
            .Sent<GossipMessage.Pull>();
        Assert.Equal([0, 1], first.Select(pull => pull.Replica.Shard));

        core.Receive(B, new GossipMessage.PullReply(first[1].Token, Replica(D, 1), Delta(Replica(D, 1), from: 0, to: 3), Last: true));
        var second = core.Feed(new GossipInput.ContextMoved(Replica(D, 1), PositionAt(3))).Sent<GossipMessage.Pull>();
        Assert.Equal([2], second.Select(pull => pull.Replica.Shard));

        Assert.Equal(
            [3],
            core.Feed(new GossipInput.ReplicaRemoved(Replica(D, 0))).Sent<GossipMessage.Pull>().Select(pull => pull.Replica.Shard)
        );
    }

    [Fact]
    public void Pull_is_served_by_the_shard_in_parts_and_the_last_part_is_marked()
    {
        var core = CoreAtSequence5(B);

        var effects = core.Receive(B, new GossipMessage.Pull(77, Wanted, PositionAt(2, snapshotReceivedTo: 3)));
        Assert.Equal([new GossipEffect.ServePull(B, 77, Wanted, PositionAt(2, snapshotReceivedTo: 3))], effects);

        var (first, second) = (Delta(Wanted, from: 2, to: 4, latestVersion: 5), Delta(Wanted, from: 4, to: 5));
        Assert.Equal(
            [new GossipMessage.PullReply(77, Wanted, first, Last: false), new GossipMessage.PullReply(77, Wanted, second, Last: true)],
            core.Feed(new GossipInput.PullServed(B, 77, Wanted, [first, second])).Sent<GossipMessage.PullReply>(B)
        );
    }

    [Fact]
    public void Pull_gets_an_empty_response_if_there_is_no_newer_data()
    {
        var core = CoreAtSequence5(B);
        GossipEffect Nothing(ReplicaId replica) =>
            new GossipEffect.SendMessage(B, new GossipMessage.PullReply(77, replica, null, Last: true));

        Assert.Equal([Nothing(Wanted)], core.Receive(B, new GossipMessage.Pull(77, Wanted, PositionAt(5))));
        Assert.Equal([Nothing(Replica(C))], core.Receive(B, new GossipMessage.Pull(77, Replica(C), PositionAt(0))));
        Assert.Equal([Nothing(Wanted)], core.Feed(new GossipInput.PullServed(B, 77, Wanted, [])));
    }

    [Fact]
    public void Response_is_not_sent_to_a_peer_that_is_gone()
    {
        var core = CoreAtSequence5(B);
        core.Feed(new GossipInput.PeerGone(B));

        Assert.Empty(core.Feed(new GossipInput.PullServed(B, 77, Wanted, [Delta(Wanted, from: 2, to: 4)])));
    }

    [Fact]
    public void Response_for_a_different_or_local_replica_is_dropped_as_a_violation()
    {
        var core = CoreAtSequence5(B);
        core.AddReplica(Replica(Self), context: 3);
        core.AddReplica(Replica(C), context: 0);
        var token = PullToken(PeerReportsSequence(core, B, 9));

        var mismatch = core.Receive(B, new GossipMessage.PullReply(token, Wanted, Delta(Replica(C), from: 0, to: 1), Last: true));
        Assert.Equal([new GossipEffect.ReportViolation(GossipViolation.ReplicaMismatch, B)], mismatch);

        var own = core.Receive(B, new GossipMessage.PullReply(token, Replica(Self), Delta(Replica(Self), from: 3, to: 4), Last: true));
        Assert.Equal([new GossipEffect.ReportViolation(GossipViolation.OwnReplica, B)], own);
    }
}
