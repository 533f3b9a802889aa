using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests how a node acknowledges pushes, the numbered messages that carry a peer's latest changes. A digest summarizes how much a node has
/// replicated. A replica is the data that one shard of one node writes. A violation is invalid input from a peer, which the node counts
/// instead of throwing.
/// </summary>
public sealed class PushReceiptTests
{
    private static readonly TimeSpan AckDelay = TimeSpan.FromMilliseconds(250);

    [Fact]
    public void A_push_goes_to_its_shard_and_is_acknowledged_250_ms_after_the_shard_is_done()
    {
        var core = Receiver();
        var changes = Delta(Replica(B), from: 0, to: 1);

        Assert.Equal([new GossipEffect.DeliverChanges(changes, B, PushNumber: 1)], core.Receive(B, new GossipMessage.Push(1, changes)));
        Assert.Empty(core.Advance(AckDelay).Sent<GossipMessage.PushAck>());

        core.Feed(new GossipInput.PushHandled(B, 1));
        Assert.Empty(core.Advance(0.99 * AckDelay).Sent<GossipMessage.PushAck>());
        Assert.Equal([new GossipMessage.PushAck(1)], core.Advance(0.01 * AckDelay).Sent<GossipMessage.PushAck>(B));
        Assert.Empty(core.Advance(10 * AckDelay).Sent<GossipMessage.PushAck>());
    }

    [Fact]
    public void One_acknowledgement_covers_all_handled_pushes()
    {
        var core = Receiver();
        for (var number = 1ul; number <= 20; number++)
        {
            Push(core, number);
            core.Feed(new GossipInput.PushHandled(B, number));
        }

        Assert.Equal([new GossipMessage.PushAck(20)], core.Advance(AckDelay).Sent<GossipMessage.PushAck>());
    }

    [Fact]
    public void Acknowledgement_waits_for_the_lowest_unhandled_push()
    {
        var core = Receiver();
        Push(core, 1);
        Push(core, 2);
        Push(core, 3);
        core.Feed(new GossipInput.PushHandled(B, 3));
        core.Feed(new GossipInput.PushHandled(B, 2));
        Assert.Empty(core.Advance(4 * AckDelay).Sent<GossipMessage.PushAck>());

        core.Feed(new GossipInput.PushHandled(B, 1));
        Assert.Equal([new GossipMessage.PushAck(3)], core.Advance(AckDelay).Sent<GossipMessage.PushAck>());
    }

    [Fact]
    public void Acknowledgement_also_covers_lost_pushes()
    {
        var core = Receiver();
        Push(core, 1);
        Push(core, 5);
        core.Feed(new GossipInput.PushHandled(B, 1));
        Assert.Equal([new GossipMessage.PushAck(4)], core.Advance(AckDelay).Sent<GossipMessage.PushAck>());

        core.Feed(new GossipInput.PushHandled(B, 5));
        Assert.Equal([new GossipMessage.PushAck(5)], core.Advance(AckDelay).Sent<GossipMessage.PushAck>());
    }

    [Fact]
    public void Skipped_push_number_starts_a_digest_exchange_immediately()
    {
        var core = Receiver();

        Assert.Empty(core.Receive(B, new GossipMessage.Push(1, Delta(Replica(B), from: 0, to: 1))).Sent<GossipMessage.DigestRoot>());
        Assert.Single(core.Receive(B, new GossipMessage.Push(3, Delta(Replica(B), from: 1, to: 2))).Sent<GossipMessage.DigestRoot>(B));
        Assert.Empty(core.Receive(B, new GossipMessage.Push(4, Delta(Replica(B), from: 2, to: 3))).Sent<GossipMessage.DigestRoot>());
    }

    [Fact]
    public void Lost_final_pushes_are_acknowledged_when_a_digest_reports_the_last_push_number()
    {
        var core = Receiver();
        Push(core, 1);
        core.Feed(new GossipInput.PushHandled(B, 1));

        Assert.Equal([new GossipMessage.PushAck(3)], ReceiveDigest(core, lastPush: 3).Sent<GossipMessage.PushAck>(B));
        Assert.Empty(core.Advance(2 * AckDelay).Sent<GossipMessage.PushAck>());
    }

    [Fact]
    public void Digest_does_not_cause_unhandled_pushes_to_be_acknowledged()
    {
        var core = Receiver();
        Push(core, 1);

        Assert.Empty(ReceiveDigest(core, lastPush: 1).Sent<GossipMessage.PushAck>());

        Push(core, 2);
        core.Feed(new GossipInput.PushHandled(B, 1));
        Assert.Equal([new GossipMessage.PushAck(1)], ReceiveDigest(core, lastPush: 4).Sent<GossipMessage.PushAck>());
    }

    [Fact]
    public void Acknowledgement_is_resent_only_while_the_sender_waits_for_it()
    {
        var core = Receiver();
        Push(core, 1);
        core.Feed(new GossipInput.PushHandled(B, 1));
        Assert.Single(core.Advance(AckDelay).Sent<GossipMessage.PushAck>());

        Assert.Equal([new GossipMessage.PushAck(1)], ReceiveDigest(core, lastPush: 1).Sent<GossipMessage.PushAck>());
        Assert.Empty(ReceiveDigest(core, lastPush: 0).Sent<GossipMessage.PushAck>());
    }

    [Fact]
    public void Acknowledgement_is_sent_immediately_after_64_KB_of_handled_pushes()
    {
        var core = Receiver();
        for (var number = 1ul; number <= 7; number++)
        {
            core.Receive(B, new GossipMessage.Push(number, Delta(Replica(B), number - 1, number, bytes: 10_000)));
        }

        for (var number = 1ul; number <= 6; number++)
        {
            Assert.Empty(core.Feed(new GossipInput.PushHandled(B, number)).Sent<GossipMessage.PushAck>());
        }

        Assert.Equal([new GossipMessage.PushAck(7)], core.Feed(new GossipInput.PushHandled(B, 7)).Sent<GossipMessage.PushAck>());
        Assert.Empty(core.Advance(2 * AckDelay).Sent<GossipMessage.PushAck>());
    }

    [Fact]
    public void Acknowledgements_follow_a_sender_that_restarts_its_numbering()
    {
        var core = Receiver();
        Push(core, 500);
        core.Feed(new GossipInput.PushHandled(B, 500));
        core.Advance(AckDelay);
        Push(core, 501);

        Push(core, 1);
        Push(core, 2);
        core.Feed(new GossipInput.PushHandled(B, 501));
        core.Feed(new GossipInput.PushHandled(B, 1));
        Assert.Equal([new GossipMessage.PushAck(1)], core.Advance(AckDelay).Sent<GossipMessage.PushAck>());

        Assert.Equal([new GossipMessage.PushAck(1)], ReceiveDigest(core, lastPush: 1).Sent<GossipMessage.PushAck>());
    }

    [Fact]
    public void Push_for_an_unknown_replica_is_dropped_and_acknowledged()
    {
        var core = Receiver();

        var effects = core.Receive(B, new GossipMessage.Push(1, Delta(Replica(D), from: 0, to: 1)));

        Assert.Empty(effects.OfType<GossipEffect.DeliverChanges>());
        Assert.Empty(effects.Violations());
        Assert.Equal([new GossipMessage.PushAck(1)], core.Advance(AckDelay).Sent<GossipMessage.PushAck>());
    }

    [Fact]
    public void Push_for_a_local_replica_is_dropped_as_a_violation()
    {
        var core = Receiver();
        core.AddReplica(Replica(Self), context: 5);

        var effects = core.Receive(B, new GossipMessage.Push(1, Delta(Replica(Self), from: 5, to: 6)));

        Assert.Empty(effects.OfType<GossipEffect.DeliverChanges>());
        Assert.Equal([GossipViolation.OwnReplica], effects.Violations());
    }

    [Fact]
    public void Push_with_number_zero_is_dropped_as_a_violation()
    {
        var effects = Receiver().Receive(B, new GossipMessage.Push(0, Delta(Replica(B), from: 0, to: 1)));

        Assert.Equal([new GossipEffect.ReportViolation(GossipViolation.MalformedPush, B)], effects);
    }

    [Fact]
    public void Pushes_are_rejected_while_8192_are_unhandled()
    {
        var core = Receiver();
        for (var number = 1ul; number <= 8_192; number++)
        {
            Push(core, number);
        }

        var effects = core.Receive(B, new GossipMessage.Push(8_193, Delta(Replica(B), from: 0, to: 1)));
        Assert.Equal([new GossipEffect.ReportViolation(GossipViolation.MalformedPush, B)], effects);

        core.Feed(new GossipInput.PushHandled(B, 1));
        Assert.Single(
            core.Receive(B, new GossipMessage.Push(8_194, Delta(Replica(B), from: 0, to: 1))).OfType<GossipEffect.DeliverChanges>()
        );
    }

    [Fact]
    public void Every_message_from_an_unknown_node_is_dropped_as_a_violation()
    {
        var core = Receiver();
        GossipMessage[] messages =
        [
            new GossipMessage.Push(1, Delta(Replica(B), from: 0, to: 1)),
            new GossipMessage.PushAck(1),
            new GossipMessage.DigestRoot(Root: 1, LastPush: 0, Synced: true),
            new GossipMessage.DigestEqual(Synced: true),
            new GossipMessage.DigestBuckets(1, [1, 2, 3, 4, 5, 6, 7, 8], Synced: true),
            new GossipMessage.DigestContexts(1, [0], [new ReplicaContext(Replica(B), 9)], Reply: true, Synced: true),
            new GossipMessage.Pull(1, Replica(B), PositionAt(0)),
            new GossipMessage.PullReply(1, Replica(B), Delta(Replica(B), from: 0, to: 1), Last: true),
        ];

        foreach (var message in messages)
        {
            Assert.Equal([new GossipEffect.ReportViolation(GossipViolation.NotAPeer, D)], core.Receive(D, message));
        }
    }

    private static CoreDriver Receiver()
    {
        var core = WithReplica(Replica(B), context: 0, B);
        core.Advance(TimeSpan.FromSeconds(5));
        return core;
    }

    private static void Push(CoreDriver core, ulong number) =>
        core.Receive(B, new GossipMessage.Push(number, Delta(Replica(B), number - 1, number)));

    private static List<GossipEffect> ReceiveDigest(CoreDriver core, ulong lastPush) =>
        core.Receive(B, new GossipMessage.DigestRoot(Root: 0, lastPush, Synced: true));
}
