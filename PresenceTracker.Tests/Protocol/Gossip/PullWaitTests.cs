using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;
using static PresenceTracker.Tests.Protocol.Gossip.PullSteps;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests the timeouts of a pull, and the choice of the peer for a retry. A pull requests missing changes from a peer, its source. Changes
/// have sequence numbers, and a peer reports its latest one in a digest. A response consists of deltas (ranges of changes) or chunks (parts
/// of a snapshot). A delta that ends below its <c>latestVersion</c> is not the end of what the source has.
/// </summary>
public sealed class PullWaitTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    // The minimum timeout for a small response: a tenth of the round interval.
    private static readonly TimeSpan TimeoutMin = TimeSpan.FromMilliseconds(20);

    [Fact]
    public void Large_pull_moves_to_another_peer_after_one_second_without_a_response()
    {
        var core = CoreAtSequence5(B, C);
        PeerReportsSequence(core, B, FarAhead);
        PeerReportsSequence(core, C, FarAhead - 2);

        Assert.Empty(core.Advance(0.99 * Second).Sent<GossipMessage.Pull>());
        Assert.Equal([C], core.Advance(0.01 * Second).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Large_pull_without_another_source_is_retried_only_after_the_next_digest()
    {
        var core = CoreAtSequence5(B);
        PeerReportsSequence(core, B, FarAhead);

        Assert.Empty(core.Advance(5 * Second).Sent<GossipMessage.Pull>());
        Assert.Equal([B], PeerReportsSequence(core, B, FarAhead).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Each_part_of_a_response_restarts_the_timeout()
    {
        var core = CoreAtSequence5(B, C);
        var token = PullToken(PeerReportsSequence(core, B, FarAhead));
        PeerReportsSequence(core, C, FarAhead);
        core.Advance(0.9 * Second);
        Reply(core, B, token, Delta(Wanted, from: 5, to: 7, latestVersion: 9));

        Assert.Empty(core.Advance(0.9 * Second).Sent<GossipMessage.Pull>());
        Assert.Equal([C], core.Advance(0.11 * Second).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Small_pull_moves_to_another_peer_after_the_minimum_timeout()
    {
        var core = CoreAtSequence5(B, C);
        PeerReportsSequence(core, B, 9);
        PeerReportsSequence(core, C, 9);

        Assert.Empty(core.Advance(0.99 * TimeoutMin).Sent<GossipMessage.Pull>());
        Assert.Equal([C], core.Advance(0.01 * TimeoutMin).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Only_source_is_retried_with_exponential_backoff_for_one_second()
    {
        var core = CoreAtSequence5(B);
        PeerReportsSequence(core, B, 9);

        Assert.Equal([20, 60, 140, 300, 620], core.TimesOf<GossipMessage.Pull>(durationMs: 5_000));
        Assert.Equal([B], PeerReportsSequence(core, B, 9).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Retry_prefers_the_peer_with_the_fewest_timeouts()
    {
        var core = CoreAtSequence5(B, C);
        PeerReportsSequence(core, B, 9);
        PeerReportsSequence(core, C, 8);

        // Pulls go to B at 0 ms, C at 20 ms, B at 40 ms and, after the doubled timeout, C at 80 ms.
        Assert.Equal([C, B, C], core.Advance(4 * TimeoutMin).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Repeated_digests_from_an_unresponsive_source_do_not_reset_the_backoff()
    {
        var core = CoreAtSequence5(B);
        PeerReportsSequence(core, B, 9);

        Assert.Equal(
            [20, 60, 140, 300, 620],
            core.TimesOf<GossipMessage.Pull>(durationMs: 900, eachTime: () =>
                Assert.Empty(PeerReportsSequence(core, B, 9).Receivers<GossipMessage.Pull>())
            )
        );
    }

    [Fact]
    public void Late_response_increases_the_next_timeout_for_that_peer()
    {
        var core = CoreAtSequence5(B, C);
        var late = PullToken(PeerReportsSequence(core, B, 9));
        PeerReportsSequence(core, C, 9);
        core.Advance(3 * TimeoutMin);
        Reply(core, B, late, Delta(Wanted, from: 5, to: 9), isLast: true);
        ShardAppliesUpTo(core, 9);

        Assert.Equal([B], PeerReportsSequence(core, B, 12).Receivers<GossipMessage.Pull>());
        PeerReportsSequence(core, C, 12);
        Assert.Empty(core.Advance(5.9 * TimeoutMin).Sent<GossipMessage.Pull>());
        Assert.Equal([C], core.Advance(0.1 * TimeoutMin).Receivers<GossipMessage.Pull>());
    }

    [Fact]
    public void Complete_late_response_ends_the_retry_so_that_the_next_pull_starts_immediately()
    {
        var core = CoreAtSequence5(B, C);
        var late = PullToken(PeerReportsSequence(core, B, 9));
        PeerReportsSequence(core, C, 9);
        var replacement = PullToken(core.Advance(TimeoutMin));

        Reply(core, B, late, Delta(Wanted, from: 5, to: 9), isLast: true);
        Assert.Empty(ShardAppliesUpTo(core, 9).Sent<GossipMessage.Pull>());
        Assert.Equal([B], PeerReportsSequence(core, B, 12).Receivers<GossipMessage.Pull>());

        // The response to the retry is still delivered, and is not a violation.
        Assert.Equal(
            [new GossipEffect.DeliverChanges(Delta(Wanted, from: 5, to: 9), C, PushNumber: 0)],
            Reply(core, C, replacement, Delta(Wanted, from: 5, to: 9), isLast: true)
        );
    }

    [Fact]
    public void Pull_uses_the_long_timeout_once_its_response_has_started()
    {
        var core = CoreAtSequence5(B, C);
        var token = PullToken(PeerReportsSequence(core, B, 9));
        PeerReportsSequence(core, C, 9);
        Reply(core, B, token, Delta(Wanted, from: 5, to: 7, latestVersion: 9));
        Assert.Empty(core.Advance(0.9 * Second).Sent<GossipMessage.Pull>());

        Reply(core, B, token, Delta(Wanted, from: 7, to: 9), isLast: true);
        Assert.Empty(core.Advance(0.9 * Second).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Pull_uses_the_long_timeout_during_a_catch_up_from_chunks()
    {
        var core = Synced(options: null, B, C);

        // The node has all changes up to 5, and is partway through receiving a newer snapshot.
        core.Feed(new GossipInput.ReplicaAdded(Wanted, PositionAt(5, snapshotReceivedTo: 8)));
        PeerReportsSequence(core, B, 9);
        PeerReportsSequence(core, C, 9);

        Assert.Empty(core.Advance(0.99 * Second).Sent<GossipMessage.Pull>());
    }

    [Fact]
    public void Pull_uses_the_long_timeout_for_a_large_gap_before_a_push()
    {
        var core = CoreAtSequence5(B, C);
        core.Receive(B, new GossipMessage.Push(1, Delta(Wanted, FarAhead - 1, FarAhead)));
        Assert.Equal([B], core.Feed(new GossipInput.GapFound(Wanted, B)).Receivers<GossipMessage.Pull>());
        PeerReportsSequence(core, C, 9);

        Assert.Empty(core.Advance(0.99 * Second).Sent<GossipMessage.Pull>());
    }
}
