using PresenceTracker.Tests.Library.Wire;
using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>A node with a backlog collects the deltas of its shards, and sends each peer one frame.</summary>
public sealed class PushFrameTests
{
    private readonly CoreDriver _core = Synced(options: null, B, C);

    [Fact]
    public void A_node_with_a_backlog_sends_its_first_change_at_once_and_later_ones_every_40_ms()
    {
        Assert.Single(ChangeDuringBacklog(shard: 0, to: 1).Sent<GossipMessage.Push>(B));
        Assert.Empty(ChangeDuringBacklog(shard: 0, to: 2));
        Assert.Empty(ChangeDuringBacklog(shard: 1, to: 1));
        Assert.Empty(ChangeDuringBacklog(shard: 0, to: 3));
        Assert.Empty(_core.Advance(TimeSpan.FromMilliseconds(39)).Sent<GossipMessage.PushFrame>());

        var effects = _core.Advance(TimeSpan.FromMilliseconds(1));

        (ulong Number, int Shard, ulong From, ulong To)[] expected = [(2, 0, 1, 3), (3, 1, 0, 1)];
        Assert.Equal(expected, Assert.Single(effects.Sent<GossipMessage.PushFrame>(B)).Pushes.Select(Describe));
        Assert.Equal(expected, Assert.Single(effects.Sent<GossipMessage.PushFrame>(C)).Pushes.Select(Describe));
        Assert.Empty(ChangeDuringBacklog(shard: 0, to: 4));
    }

    [Fact]
    public void The_frame_is_sent_as_soon_as_the_backlog_ends()
    {
        CollectTwoShards();
        Assert.Equal([B, C], _core.Feed(new GossipInput.BacklogHandled()).Receivers<GossipMessage.PushFrame>());

        ChangeDuringBacklog(shard: 3, to: 1);
        Assert.Equal([B, C], _core.Push(Delta(Replica(Self, shard: 4), from: 0, to: 1)).Receivers<GossipMessage.PushFrame>());
    }

    [Fact]
    public void A_change_sends_the_frame_if_its_timer_is_late()
    {
        CollectTwoShards();
        _core.Pause(TimeSpan.FromMilliseconds(40));

        Assert.Equal([B, C], ChangeDuringBacklog(shard: 3, to: 1).Receivers<GossipMessage.PushFrame>());
        Assert.Empty(ChangeDuringBacklog(shard: 4, to: 1));
    }

    [Fact]
    public void A_departing_node_sends_its_frame_and_collects_no_more()
    {
        CollectTwoShards();

        Assert.Equal([B, C], _core.Feed(new GossipInput.Departing()).Receivers<GossipMessage.PushFrame>());
        Assert.Single(ChangeDuringBacklog(shard: 3, to: 1).Sent<GossipMessage.Push>(B));
    }

    [Fact]
    public void A_frame_never_exceeds_the_size_of_one_message()
    {
        var effects = Enumerable.Range(0, 8).SelectMany(shard => ChangeDuringBacklog(shard, to: 1, bytes: 25_000)).ToList();

        Assert.Equal([2, 2, 2], effects.Sent<GossipMessage.PushFrame>(B).Select(frame => frame.Pushes.Length));
    }

    [Fact]
    public void Collected_deltas_are_sent_before_a_digest_that_counts_them()
    {
        CollectTwoShards();

        var effects = _core.Receive(B, Contexts(bucket: 0) with { Reply = true });

        Assert.Equal(
            [typeof(GossipMessage.PushFrame), typeof(GossipMessage.DigestContexts)],
            effects.Sent<GossipMessage>(B).Select(message => message.GetType())
        );
    }

    [Fact]
    public void The_pushes_of_a_frame_reach_their_shards_and_are_acknowledged_together()
    {
        _core.AddReplica(Replica(B, shard: 0), context: 0);
        _core.AddReplica(Replica(B, shard: 1), context: 0);
        GossipMessage.Push[] pushes = [new(1, Delta(Replica(B, shard: 0), 0, 1)), new(2, Delta(Replica(B, shard: 1), 0, 1))];

        var deliveries = _core.Receive(B, new GossipMessage.PushFrame([.. pushes])).OfType<GossipEffect.DeliverChanges>().ToList();
        deliveries.ForEach(delivery => _core.Feed(new GossipInput.PushHandled(B, delivery.PushNumber)));

        Assert.Equal(pushes, deliveries.Select(delivery => new GossipMessage.Push(delivery.PushNumber, delivery.Changes)));
        Assert.Equal([new(2)], _core.Advance(TimeSpan.FromSeconds(1)).Sent<GossipMessage.PushAck>(B));
    }

    [Fact]
    public void Joined_deltas_equal_the_delta_of_their_whole_range()
    {
        var prng = new Prng(7);
        var set = new PresenceSet(Replica(Self), new PresenceSetOptions(), version: 0);
        for (var round = 0; round < 200; round++)
        {
            var from = set.Context;
            List<ReplicaChanges> deltas = [];
            while (deltas.Count < 6)
            {
                var (before, id) = (set.Context, new PresenceId("room", $"user{prng.Next(4)}", "test:1"));
                if (prng.Next(3) == 0)
                    set.Untrack(id, RemovalCause.Untracked, text: null);
                else
                    set.Track(new(id, $"ref{before}", Meta.TryParse($$"""{"at":{{before}}}""", out _)!, TimeSpan.Zero, OrUpdate: true));
                deltas.AddRange(set.OwnOperationsAfter(before));
            }

            Assert.Equal(DeepText.Of(Assert.Single(set.OwnOperationsAfter(from))), DeepText.Of(Assert.Single(DeltaGroups.Join(deltas))));
        }
    }

    private static (ulong, int, ulong, ulong) Describe(GossipMessage.Push push) =>
        (push.Number, push.Changes.Replica.Shard, push.Changes.From, push.Changes.To);

    private void CollectTwoShards()
    {
        for (var shard = 0; shard < 3; shard++)
            ChangeDuringBacklog(shard, to: 1);
    }

    private List<GossipEffect> ChangeDuringBacklog(int shard, ulong to, int bytes = 0) =>
        _core.Feed(new GossipInput.LocalChange([Delta(Replica(Self, shard), to - 1, to, bytes: bytes)]) { HasBacklog = true });
}
