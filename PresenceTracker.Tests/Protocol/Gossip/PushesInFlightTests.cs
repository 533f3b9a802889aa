using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;
using static PresenceTracker.Tests.Protocol.Gossip.PullSteps;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>A node pulls nothing that is already on its way. Node D writes the replica, and B is a third node.</summary>
public sealed class PushesInFlightTests
{
    private readonly CoreDriver _core = CoreAtSequence5(B, D);

    public PushesInFlightTests() => _core.Receive(D, new GossipMessage.Push(1, Delta(Wanted, from: 5, to: 7)));

    [Fact]
    public void Changes_that_wait_for_their_shard_are_not_pulled() => Assert.Empty(PullsAfterDigest(D, context: 7));

    [Fact]
    public void Changes_that_a_third_node_got_first_are_pulled_only_once_the_pushes_have_stopped()
    {
        ShardAppliesUpTo(_core, 7);
        Assert.Empty(PullsAfterDigest(B, context: 9));

        _core.Advance(PushesInFlight.ExpectedFor);

        Assert.Equal([B], PullsAfterDigest(B, context: 9));
    }

    [Fact]
    public void Changes_that_the_writer_reports_but_has_not_pushed_are_pulled_at_once() =>
        Assert.Equal([D], PullsAfterDigest(D, context: 8));

    [Fact]
    public void Changes_of_a_writer_that_has_stopped_acknowledging_are_pulled_from_a_third_node()
    {
        _core.Push(Delta(Replica(Self), from: 0, to: 1));
        _core.Advance(1.1 * GossipOptions.PushAgeMax);
        _core.Receive(D, new GossipMessage.Push(2, Delta(Wanted, from: 7, to: 8)));

        Assert.Equal([B], PullsAfterDigest(B, context: 9));
    }

    [Fact]
    public void A_node_compares_its_state_with_a_third_node_while_an_acknowledgement_is_overdue()
    {
        _core.Advance(TimeSpan.FromSeconds(3));
        _core.Feed(new GossipInput.ContextMoved(Wanted, PositionAt(7)));
        _core.Push(Delta(Replica(Self), from: 0, to: 1));
        _core.Receive(B, new GossipMessage.PushAck(1));

        Assert.InRange(_core.Advance(TimeSpan.FromSeconds(1.5)).Sent<GossipMessage.DigestRoot>(B).Count, 4, 7);
    }

    [Fact]
    public void A_push_after_a_gap_prevents_no_pull()
    {
        _core.Receive(D, new GossipMessage.Push(3, Delta(Wanted, from: 8, to: 9)));

        Assert.Equal([B], PullsAfterDigest(B, context: 9));
    }

    [Fact]
    public void Digests_that_differ_only_by_pushes_do_not_speed_up_the_rounds()
    {
        _core.Advance(TimeSpan.FromSeconds(3));
        var roots = 0;
        for (ulong context = 7; context < 107; context++)
        {
            ShardAppliesUpTo(_core, context);
            _core.Receive(D, new GossipMessage.Push(context - 5, Delta(Wanted, context, context + 1)));
            _core.Receive(B, Contexts(bucket: 0, new ReplicaContext(Wanted, context + 1)) with { Reply = true });
            roots += _core.Advance(TimeSpan.FromMilliseconds(100)).Sent<GossipMessage.DigestRoot>(B).Count;
        }

        // One for each second, instead of five.
        Assert.InRange(roots, 8, 12);
    }

    private List<NodeId> PullsAfterDigest(NodeId from, ulong context) =>
        PeerReportsSequence(_core, from, context).Receivers<GossipMessage.Pull>();
}
