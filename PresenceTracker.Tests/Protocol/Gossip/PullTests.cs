using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;
using static PresenceTracker.Tests.Protocol.Gossip.PullSteps;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests pulls, which request missing changes from a peer. A replica is the data that one shard of one node writes, and a node's context
/// for it is the sequence number up to which the node has applied it. A violation is invalid input from a peer, which the node counts
/// instead of throwing.
/// </summary>
public sealed class PullTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Higher_context_is_pulled_from_the_current_position()
    {
        var core = Synced(null, B);
        core.Feed(new GossipInput.ReplicaAdded(Wanted, At(5, snapshotReceivedTo: 8)));

        var pull = Assert.Single(Offer(core, B, 9).Sent<GossipMessage.Pull>(B));

        Assert.Equal((Wanted, At(5, snapshotReceivedTo: 8)), (pull.Replica, pull.Position));
    }

    [Fact]
    public void An_equal_or_lower_context_is_not_pulled()
    {
        var core = Puller(B);

        Assert.Empty(Offer(core, B, 5).Sent<GossipMessage.Pull>());
        Assert.Empty(Offer(core, B, 4).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void One_pull_is_outstanding_per_replica()
    {
        var core = Puller(B, C);
        Assert.Single(Offer(core, B, 9).Sent<GossipMessage.Pull>());

        Assert.Empty(Offer(core, C, 10).Sent<GossipMessage.Pull>());
        Assert.Empty(core.Feed(new GossipInput.GapFound(Wanted, C)).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Gap_is_pulled_immediately_from_the_sender_of_the_push()
    {
        var core = Puller(B, C);

        Assert.Equal([C], core.Feed(new GossipInput.GapFound(Wanted, C)).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Gap_is_not_pulled_for_an_unknown_replica_or_from_an_unknown_peer()
    {
        var core = Puller(B);

        Assert.Empty(core.Feed(new GossipInput.GapFound(Wanted, C)));
        Assert.Empty(core.Feed(new GossipInput.GapFound(Replica(C), B)));
    }

    [Fact]
    public void Pull_ends_when_the_shard_has_applied_all_parts_of_the_response()
    {
        var core = Puller(B);
        var token = PullToken(Offer(core, B, 9));

        Assert.Equal(
            [new GossipEffect.DeliverChanges(Delta(Wanted, 5, 7, latestVersion: 9), B, 0)],
            Reply(core, B, token, Delta(Wanted, 5, 7, latestVersion: 9))
        );
        Reply(core, B, token, Delta(Wanted, 7, 9), isLast: true);
        Assert.Empty(Move(core, 7).Sent<GossipMessage.Pull>());
        Assert.Empty(Move(core, 9).Sent<GossipMessage.Pull>());
        Assert.Empty(core.Advance(5 * Second).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Pull_continues_from_the_new_position_if_the_peer_has_more()
    {
        var core = Puller(B, C);
        var token = PullToken(Offer(core, B, 9));
        Offer(core, C, 30);
        Assert.Empty(Reply(core, B, token, Chunk(Wanted, 0, 4, asOf: 20), isLast: true).Sent<GossipMessage.Pull>());

        var effects = core.Feed(new GossipInput.ContextMoved(Wanted, At(5, snapshotReceivedTo: 5)));

        Assert.Equal(At(5, snapshotReceivedTo: 5), Assert.Single(effects.Sent<GossipMessage.Pull>(B)).Position);
    }

    [Fact]
    public void Next_pull_waits_for_the_last_part_of_the_response()
    {
        var core = Puller(B);
        var token = PullToken(Offer(core, B, 9));
        Reply(core, B, token, Delta(Wanted, 5, 7, latestVersion: 9));

        Assert.Empty(Move(core, 7).Sent<GossipMessage.Pull>());
        Assert.Single(Reply(core, B, token, changes: Delta(Wanted, 5, 7, latestVersion: 9), isLast: true).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Next_pull_waits_until_the_context_reaches_the_end_of_the_delta()
    {
        var core = Synced(null, B);
        core.Feed(new GossipInput.ReplicaAdded(Wanted, At(5, snapshotReceivedTo: 100)));
        var token = PullToken(Offer(core, B, 9));
        Assert.Empty(Reply(core, B, token, Delta(Wanted, 5, 9, latestVersion: 20), isLast: true).Sent<GossipMessage.Pull>());

        var effects = core.Feed(new GossipInput.ContextMoved(Wanted, At(9, snapshotReceivedTo: 100)));
        Assert.Single(effects.Sent<GossipMessage.Pull>(B));
    }

    [Fact]
    public void Late_response_is_applied_but_does_not_end_the_retry_to_another_peer()
    {
        var core = Puller(B, C);
        var stale = PullToken(Offer(core, B, FarAhead));
        Offer(core, C, FarAhead);
        var current = PullToken(core.Advance(Second));

        var effects = Reply(core, B, stale, Delta(Wanted, 5, 6, latestVersion: 9), isLast: true);
        Assert.Equal([new GossipEffect.DeliverChanges(Delta(Wanted, 5, 6, latestVersion: 9), B, 0)], effects);
        Assert.Empty(Move(core, 6).Sent<GossipMessage.Pull>());

        // Another peer cannot end it either, even if it guesses the token.
        Assert.Empty(Reply(core, B, current, changes: null, isLast: true));
        Assert.Empty(core.Advance(0.99 * Second).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Late_response_does_not_end_a_later_pull_from_the_same_peer()
    {
        var core = Puller(B, C);
        var stale = PullToken(Offer(core, B, FarAhead));
        core.Advance(Second);
        Offer(core, B, FarAhead);
        Offer(core, C, FarAhead);

        Assert.Empty(Reply(core, B, stale, changes: null, isLast: true));
    }

    [Fact]
    public void Timer_of_a_completed_pull_is_ignored()
    {
        var core = Puller(B, C);
        var token = PullToken(Offer(core, B, FarAhead));
        core.Advance(0.5 * Second);
        Reply(core, B, token, Delta(Wanted, 5, FarAhead), isLast: true);
        Move(core, FarAhead);
        Offer(core, B, 2 * FarAhead);
        Offer(core, C, 2 * FarAhead);

        // The first pull's timer would be due now.
        Assert.Empty(core.Advance(0.6 * Second).Sent<GossipMessage.Pull>());
        Assert.Equal([C], core.Advance(0.4 * Second).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Empty_response_moves_the_pull_to_another_peer()
    {
        var core = Puller(B, C);
        var token = PullToken(Offer(core, B, FarAhead + 1));
        Offer(core, C, FarAhead);

        Assert.Equal([C], Reply(core, B, token, changes: null, isLast: true).Receivers<GossipMessage.Pull>());
        Assert.Empty(core.Advance(5 * Second).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Response_without_new_data_does_not_cause_another_pull()
    {
        var core = Puller(B);
        var token = PullToken(Offer(core, B, 9));

        Assert.Empty(Reply(core, B, token, Delta(Wanted, 0, 5, latestVersion: 9), isLast: true).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Pull_moves_to_another_peer_immediately_when_its_source_is_gone()
    {
        var core = Puller(B, C);
        Offer(core, B, 9);
        Offer(core, C, 8);

        Assert.Equal([C], core.Feed(new GossipInput.PeerGone(B)).Receivers<GossipMessage.Pull>());
        Assert.Empty(core.Feed(new GossipInput.PeerGone(C)).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Pulls_stop_when_their_replica_is_removed()
    {
        var core = Puller(B, C);
        var token = PullToken(Offer(core, B, 9));
        Offer(core, C, 9);
        core.Feed(new GossipInput.ReplicaRemoved(Wanted));

        Assert.Empty(Reply(core, B, token, Delta(Wanted, 5, 7, latestVersion: 9), isLast: true));
        Assert.Empty(core.Advance(5 * Second).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Concurrent_pulls_are_limited_and_queued_pulls_start_as_others_end()
    {
        var core = Synced(new GossipOptions { PullsMax = 2 }, B);
        for (var shard = 0; shard < 4; shard++)
        {
            core.AddReplica(Replica(D, shard), 0);
        }

        ReplicaContext[] offers = [.. Enumerable.Range(0, 4).Select(shard => new ReplicaContext(Replica(D, shard), 3))];
        var first = core.Receive(B, new GossipMessage.DigestContexts(1, [0, 1, 2, 3], [.. offers], Reply: false, Synced: true))
            .Sent<GossipMessage.Pull>();
        Assert.Equal([0, 1], first.Select(pull => pull.Replica.Shard));

        core.Receive(B, new GossipMessage.PullReply(first[1].Token, Replica(D, 1), Delta(Replica(D, 1), 0, 3), Last: true));
        var second = core.Feed(new GossipInput.ContextMoved(Replica(D, 1), At(3))).Sent<GossipMessage.Pull>();
        Assert.Equal([2], second.Select(pull => pull.Replica.Shard));

        Assert.Equal(
            [3],
            core.Feed(new GossipInput.ReplicaRemoved(Replica(D, 0))).Sent<GossipMessage.Pull>().Select(pull => pull.Replica.Shard)
        );
    }

    [Fact]
    public void Pull_is_served_by_the_shard_in_parts_and_the_last_part_is_marked()
    {
        var core = Puller(B);

        var effects = core.Receive(B, new GossipMessage.Pull(77, Wanted, At(2, snapshotReceivedTo: 3)));
        Assert.Equal([new GossipEffect.ServePull(B, 77, Wanted, At(2, snapshotReceivedTo: 3))], effects);

        var (first, second) = (Delta(Wanted, 2, 4, latestVersion: 5), Delta(Wanted, 4, 5));
        Assert.Equal(
            [new GossipMessage.PullReply(77, Wanted, first, Last: false), new GossipMessage.PullReply(77, Wanted, second, Last: true)],
            core.Feed(new GossipInput.PullServed(B, 77, Wanted, [first, second])).Sent<GossipMessage.PullReply>(B)
        );
    }

    [Fact]
    public void Pull_gets_an_empty_response_if_there_is_no_newer_data()
    {
        var core = Puller(B);
        GossipEffect Nothing(ReplicaId replica) =>
            new GossipEffect.SendMessage(B, new GossipMessage.PullReply(77, replica, null, Last: true));

        Assert.Equal([Nothing(Wanted)], core.Receive(B, new GossipMessage.Pull(77, Wanted, At(5))));
        Assert.Equal([Nothing(Replica(C))], core.Receive(B, new GossipMessage.Pull(77, Replica(C), At(0))));
        Assert.Equal([Nothing(Wanted)], core.Feed(new GossipInput.PullServed(B, 77, Wanted, [])));
    }

    [Fact]
    public void Response_is_not_sent_to_a_peer_that_is_gone()
    {
        var core = Puller(B);
        core.Feed(new GossipInput.PeerGone(B));

        Assert.Empty(core.Feed(new GossipInput.PullServed(B, 77, Wanted, [Delta(Wanted, 2, 4)])));
    }

    [Fact]
    public void Response_for_a_different_or_local_replica_is_dropped_as_a_violation()
    {
        var core = Puller(B);
        core.AddReplica(Replica(Self), 3);
        core.AddReplica(Replica(C), 0);
        var token = PullToken(Offer(core, B, 9));

        var mismatch = core.Receive(B, new GossipMessage.PullReply(token, Wanted, Delta(Replica(C), 0, 1), Last: true));
        Assert.Equal([new GossipEffect.ReportViolation(GossipViolation.ReplicaMismatch, B)], mismatch);

        var own = core.Receive(B, new GossipMessage.PullReply(token, Replica(Self), Delta(Replica(Self), 3, 4), Last: true));
        Assert.Equal([new GossipEffect.ReportViolation(GossipViolation.OwnReplica, B)], own);
    }
}
