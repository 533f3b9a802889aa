using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests how a node pushes its changes to peers. The window limits the unacknowledged bytes per peer. A digest summarizes how much a node
/// has replicated. A delta is a range of numbered changes, and a violation is invalid input from a peer.
/// </summary>
public sealed class PushTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Local_changes_are_pushed_immediately_to_every_peer_and_numbered_from_one()
    {
        var core = Synced(options: null, B, C);
        var first = Delta(Replica(Self), from: 0, to: 1);
        var second = Delta(Replica(Self), from: 1, to: 2);
        var third = Delta(Replica(Self, shard: 3), from: 0, to: 7);

        var effects = core.Push(first, second);
        effects.AddRange(core.Push(third));

        GossipMessage.Push[] expected = [new(1, first), new(2, second), new(3, third)];
        Assert.Equal(expected, effects.Sent<GossipMessage.Push>(B));
        Assert.Equal(expected, effects.Sent<GossipMessage.Push>(C));
        Assert.Equal(6, effects.Count);
    }

    [Fact]
    public void Local_change_is_not_sent_when_pushes_are_disabled()
    {
        var core = Synced(new GossipOptions { PushEnabled = false }, B);

        Assert.Empty(core.Push(Delta(Replica(Self), from: 0, to: 1)));
    }

    [Fact]
    public void Suspect_peer_gets_no_pushes_and_gets_a_digest_when_it_is_trusted_again()
    {
        var core = Synced(options: null, B, C);
        core.Feed(new GossipInput.PeerSuspected(B));

        Assert.Equal([C], core.Push(Delta(Replica(Self), from: 0, to: 1)).Receivers<GossipMessage.Push>());

        Assert.Equal([B], core.Feed(new GossipInput.PeerTrusted(B)).Receivers<GossipMessage.DigestRoot>());
        var push = Assert.Single(core.Push(Delta(Replica(Self), from: 1, to: 2)).Sent<GossipMessage.Push>(B));
        Assert.Equal(1ul, push.Number);
    }

    [Fact]
    public void Pushes_stop_when_a_peer_is_gone_and_restart_at_number_one_when_it_returns()
    {
        var core = Synced(options: null, B);
        core.Push(Delta(Replica(Self), from: 0, to: 1));
        core.Feed(new GossipInput.PeerGone(B));

        Assert.Empty(core.Push(Delta(Replica(Self), from: 1, to: 2)));

        core.Feed(new GossipInput.PeerUp(B));
        Assert.Equal(1ul, Assert.Single(core.Push(Delta(Replica(Self), from: 2, to: 3)).Sent<GossipMessage.Push>(B)).Number);
    }

    [Fact]
    public void Full_window_blocks_pushes_until_all_of_them_are_acknowledged()
    {
        var core = Synced(options: null, B, C);
        var sent = 0ul;
        while (core.Push(Delta(Replica(Self), sent, sent + 1, bytes: 10_000)).Sent<GossipMessage.Push>(B).Count > 0)
        {
            sent++;
            core.Receive(C, new GossipMessage.PushAck(sent));
        }

        Assert.InRange((long)sent * 10_000, 240_000, 256 * 1024);

        // Acknowledging half does not reopen the window, even for a small push.
        core.Receive(B, new GossipMessage.PushAck(sent / 2));
        Assert.Equal([C], core.Push(Delta(Replica(Self), sent, sent + 1)).Receivers<GossipMessage.Push>());

        var reopened = core.Receive(B, new GossipMessage.PushAck(sent));
        Assert.Equal(0ul, Assert.Single(reopened.Sent<GossipMessage.DigestRoot>(B)).LastPush);
        Assert.Equal(sent + 1, Assert.Single(core.Push(Delta(Replica(Self), sent + 1, sent + 2)).Sent<GossipMessage.Push>(B)).Number);
    }

    [Fact]
    public void A_single_push_larger_than_the_window_is_still_sent()
    {
        var core = Synced(new GossipOptions { PushBytesMax = 1_000 }, B);

        Assert.Single(core.Push(Delta(Replica(Self), from: 0, to: 1, bytes: 2_000)).Sent<GossipMessage.Push>(B));
        Assert.Empty(core.Push(Delta(Replica(Self), from: 1, to: 2)));
    }

    [Fact]
    public void Push_unacknowledged_for_a_second_blocks_further_pushes_and_causes_one_digest_per_second()
    {
        var core = Synced(options: null, B);
        core.Advance(5 * Second);
        core.Push(Delta(Replica(Self), from: 0, to: 1));
        core.Push(Delta(Replica(Self), from: 1, to: 2));
        core.Advance(1.001 * Second);

        Assert.Empty(core.Push(Delta(Replica(Self), from: 2, to: 3)));
        var roots = core.Advance(10 * Second).Sent<GossipMessage.DigestRoot>(B);
        Assert.Equal(10, roots.Count);
        Assert.All(roots, root => Assert.Equal(2ul, root.LastPush));

        core.Receive(B, new GossipMessage.PushAck(2));
        Assert.Single(core.Push(Delta(Replica(Self), from: 3, to: 4)).Sent<GossipMessage.Push>(B));
    }

    [Fact]
    public void Peer_that_acknowledges_in_time_is_never_blocked()
    {
        var core = Synced(options: null, B);
        for (var sequence = 0ul; sequence < 100; sequence++)
        {
            Assert.Single(core.Push(Delta(Replica(Self), sequence, sequence + 1, bytes: 10_000)).Sent<GossipMessage.Push>(B));
            core.Advance(0.1 * Second);
            core.Receive(B, new GossipMessage.PushAck(sequence + 1));
        }
    }

    [Fact]
    public void Acknowledgement_of_an_unsent_push_is_a_violation_and_has_no_effect()
    {
        var core = Synced(options: null, B);
        core.Push(Delta(Replica(Self), from: 0, to: 1));

        Assert.Equal([GossipViolation.AckOfUnsentPush], core.Receive(B, new GossipMessage.PushAck(2)).Violations());

        core.Advance(1.001 * Second);
        Assert.Empty(core.Push(Delta(Replica(Self), from: 1, to: 2)));
    }

    [Fact]
    public void Outdated_acknowledgement_is_ignored()
    {
        var core = Synced(options: null, B);
        core.Push(Delta(Replica(Self), from: 0, to: 1), Delta(Replica(Self), from: 1, to: 2));
        core.Receive(B, new GossipMessage.PushAck(2));

        Assert.Empty(core.Receive(B, new GossipMessage.PushAck(1)));
        core.Advance(2 * Second);
        Assert.Single(core.Push(Delta(Replica(Self), from: 2, to: 3)).Sent<GossipMessage.Push>(B));
    }
}
