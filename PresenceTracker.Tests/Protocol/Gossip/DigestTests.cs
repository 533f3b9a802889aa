using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests how nodes compare their state. A replica is the data that one shard of one node writes, and a node's context for it is the
/// sequence number up to which the node has applied it. A digest exchange compares the contexts of two nodes: first one root hash, then a
/// hash per bucket, then the contexts in unequal buckets. An incarnation identifies one run of a process; a node raises its incarnation to
/// supersede earlier runs at its address.
/// </summary>
public sealed class DigestTests
{
    private const int ShardCount = 8;

    [Fact]
    public void New_peer_gets_a_root_hash_immediately()
    {
        var core = Synced();

        Assert.Equal([B], core.Feed(new GossipInput.PeerUp(B)).Receivers<GossipMessage.DigestRoot>());
    }

    [Fact]
    public void Unknown_replica_of_a_known_peer_is_reported_to_the_membership()
    {
        var core = WithReplica(Replica(C), context: 7, B, C);
        var next = new ReplicaId(C, 0, Epoch: 1);

        var effects = core.Receive(
            B,
            new GossipMessage.DigestContexts(
                1,
                [0],
                [new(Replica(C), 7), new(next, 2), new(Replica(D), 3)],
                Reply: false,
                Synced: true,
                0,
                0
            )
        );

        Assert.Equal([new GossipEffect.UnknownReplicaSeen(next)], effects.OfType<GossipEffect.UnknownReplicaSeen>());
    }

    [Fact]
    public void Equal_contexts_give_equal_root_hashes_regardless_of_the_order_of_updates()
    {
        var one = Synced(options: null, D);
        one.AddReplica(Replica(B), context: 7);
        one.AddReplica(Replica(C, shard: 2), context: 9);
        var other = Synced(options: null, D);
        other.AddReplica(Replica(C, shard: 2), context: 0);
        other.AddReplica(Replica(B), context: 3);
        other.AddReplica(Replica(B, shard: 5), context: 0);
        other.AddReplica(Replica(B, shard: 6), context: 4);
        other.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(7)));
        other.Feed(new GossipInput.ContextMoved(Replica(C, shard: 2), PositionAt(9)));
        other.Feed(new GossipInput.ReplicaRemoved(Replica(B, shard: 6)));

        Assert.Equal(RootOf(one), RootOf(other));
        other.Feed(new GossipInput.ContextMoved(Replica(B), PositionAt(8)));
        Assert.NotEqual(RootOf(one), RootOf(other));
    }

    [Fact]
    public void Equal_root_hash_is_answered_only_with_DigestEqual()
    {
        var core = WithReplica(Replica(B), context: 7, B);
        core.Advance(TimeSpan.FromSeconds(5));

        var effects = core.Receive(B, new GossipMessage.DigestRoot(RootOf(core), LastPush: 0, Synced: true));

        Assert.Equal([new GossipEffect.SendMessage(B, new GossipMessage.DigestEqual(Synced: true, ToSynced: true))], effects);
    }

    [Fact]
    public void An_unequal_root_is_answered_by_a_hash_per_shard_and_bucket()
    {
        var core = WithReplica(Replica(B, shard: 3), context: 7, B);

        var buckets = Assert.Single(
            core.Receive(B, new GossipMessage.DigestRoot(Root: 1, LastPush: 0, Synced: true)).Sent<GossipMessage.DigestBuckets>(B)
        );

        Assert.Equal(1, buckets.BucketsPerShard);
        Assert.Equal(ShardCount, buckets.Hashes.Length);
        Assert.Equal([3], Enumerable.Range(0, ShardCount).Where(shard => buckets.Hashes[shard] != 0));
    }

    [Fact]
    public void Only_the_contexts_of_unequal_buckets_are_sent()
    {
        var (one, other) = (Synced(options: null, B), Synced(options: null, B));
        foreach (var core in (CoreDriver[])[one, other])
        {
            core.AddReplica(Replica(B, shard: 0), context: 7);
            core.AddReplica(Replica(B, shard: 1), context: 8);
            core.AddReplica(Replica(C, shard: 1), context: 0);
        }

        one.AddReplica(Replica(Self, shard: 1), context: 5);
        var hashes = BucketsOf(other);
        var contexts = Assert.Single(one.Receive(B, hashes).Sent<GossipMessage.DigestContexts>(B));

        Assert.True(contexts.Reply);
        Assert.Equal<int>([1], contexts.Buckets);
        Assert.Equal<ReplicaContext>([new(Replica(B, shard: 1), 8), new(Replica(Self, shard: 1), 5)], contexts.Contexts);
    }

    [Fact]
    public void Equal_bucket_hashes_are_answered_with_DigestEqual()
    {
        var core = WithReplica(Replica(B), context: 7, B);

        Assert.Equal([new GossipMessage.DigestEqual(Synced: true, ToSynced: true)], core.Receive(B, BucketsOf(core)).Sent<GossipMessage>());
    }

    [Fact]
    public void Local_contexts_of_the_same_buckets_are_sent_only_if_a_reply_is_requested()
    {
        var core = WithReplica(Replica(B, shard: 1), context: 8, B);
        core.AddReplica(Replica(Self, shard: 2), context: 5);
        core.AddReplica(Replica(Self, shard: 3), context: 6);

        var effects = core.Receive(B, new GossipMessage.DigestContexts(1, [1, 2], [], Reply: true, Synced: true));
        var reply = Assert.Single(effects.Sent<GossipMessage.DigestContexts>(B));
        Assert.False(reply.Reply);
        Assert.Equal<int>([1, 2], reply.Buckets);
        Assert.Equal<ReplicaContext>([new(Replica(B, shard: 1), 8), new(Replica(Self, shard: 2), 5)], reply.Contexts);

        Assert.Empty(core.Receive(B, new GossipMessage.DigestContexts(1, [1, 2], [], Reply: false, Synced: true)));
    }

    [Fact]
    public void Replica_that_is_missing_from_a_digest_stays_unchanged()
    {
        var core = WithReplica(Replica(C), context: 7, B);
        var root = RootOf(core);

        core.Receive(B, Contexts(bucket: 0));

        Assert.Equal(root, RootOf(core));
        Assert.Equal<ReplicaContext>([new(Replica(C), 7)], ContextsIn(core, bucket: 0));
    }

    [Fact]
    public void Unknown_and_removed_replicas_are_neither_pulled_nor_included_in_digests()
    {
        var core = WithReplica(Replica(C), context: 7, B);
        core.Feed(new GossipInput.ReplicaRemoved(Replica(C)));

        var effects = core.Receive(B, Contexts(bucket: 0, new(Replica(C), 9), new(Replica(D), 9)));

        Assert.Empty(effects.Sent<GossipMessage.Pull>());
        Assert.Empty(effects.Violations());
        Assert.Empty(ContextsIn(core, bucket: 0));
    }

    [Fact]
    public void Digest_that_is_ahead_of_the_local_replica_is_a_violation_and_causes_no_pull()
    {
        var core = WithReplica(Replica(Self), context: 7, B);

        var effects = core.Receive(B, Contexts(bucket: 0, new ReplicaContext(Replica(Self), 8)));

        Assert.Equal([new GossipEffect.ReportViolation(GossipViolation.OwnReplica, B)], effects);
    }

    [Fact]
    public void Digest_may_include_local_operations_that_were_served_but_not_yet_flushed()
    {
        var core = WithReplica(Replica(Self), context: 7, B, C);
        core.Feed(
            new GossipInput.PullServed(
                B,
                Token: 1,
                Replica(Self),
                [Delta(Replica(Self), from: 5, to: 8), Delta(Replica(Self), from: 8, to: 9)]
            )
        );

        Assert.Empty(ReceiveContext(9).Violations());
        Assert.Equal([GossipViolation.OwnReplica], ReceiveContext(10).Violations());
        core.Feed(new GossipInput.ContextMoved(Replica(Self), PositionAt(12)));
        Assert.Empty(ReceiveContext(12).Violations());

        // C may have received those operations from B.
        List<GossipEffect> ReceiveContext(ulong context) =>
            core.Receive(C, Contexts(bucket: 0, new ReplicaContext(Replica(Self), context)));
    }

    [Fact]
    public void Replica_of_a_raised_local_incarnation_is_recognized_as_local()
    {
        var core = Synced(options: null, B);
        var raised = Self with { Incarnation = Self.Incarnation with { Counter = 999 } };
        core.Feed(new GossipInput.ReplicaAdded(new ReplicaId(raised, 0, Epoch: 1), PositionAt(3)));

        var effects = core.Receive(B, new GossipMessage.Push(1, Delta(new ReplicaId(raised, 0, Epoch: 1), from: 3, to: 4)));

        Assert.Equal([GossipViolation.OwnReplica], effects.Violations());
    }

    [Theory]
    [InlineData(0, 8)]
    [InlineData(-1, 8)]
    [InlineData(3, 24)]
    [InlineData(1, 7)]
    [InlineData(1, 9)]
    [InlineData(1_024, 8_192)]
    [InlineData(int.MinValue, 8)]
    [InlineData(1 << 30, 8)]
    public void Invalid_bucket_count_is_a_violation_and_gets_no_response(int bucketsPerShard, int hashes)
    {
        var core = Synced(options: null, B);

        var effects = core.Receive(B, new GossipMessage.DigestBuckets(bucketsPerShard, [.. Enumerable.Repeat(1ul, hashes)], Synced: true));

        Assert.Equal([new GossipEffect.ReportViolation(GossipViolation.MalformedDigest, B)], effects);
    }

    [Theory]
    [InlineData(3, new[] { 0 })]
    [InlineData(1, new[] { 8 })]
    [InlineData(1, new[] { -1 })]
    [InlineData(1, new[] { 2, 1 })]
    [InlineData(1, new[] { 2, 2 })]
    public void Contexts_with_invalid_buckets_are_a_violation_and_are_ignored(int bucketsPerShard, int[] buckets)
    {
        var core = WithReplica(Replica(B), context: 0, B);

        var effects = core.Receive(
            B,
            new GossipMessage.DigestContexts(bucketsPerShard, [.. buckets], [new(Replica(B), 5)], Reply: true, Synced: true)
        );

        Assert.Equal([new GossipEffect.ReportViolation(GossipViolation.MalformedDigest, B)], effects);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(63, 1)]
    [InlineData(64, 2)]
    [InlineData(128, 4)]
    [InlineData(300, 8)]
    public void Bucket_count_grows_with_the_number_of_live_nodes(int peers, int bucketsPerShard)
    {
        var core = Synced(options: null, [.. ManyNodes(peers)]);

        Assert.Equal(bucketsPerShard, BucketsOf(core, from: ManyNodes(1)[0]).BucketsPerShard);
    }

    [Fact]
    public void Digest_stays_within_its_size_limit_and_later_digests_cover_the_remaining_buckets()
    {
        var nodes = ManyNodes(900);
        var core = Synced(options: null, B);
        foreach (var node in nodes)
        {
            for (var shard = 0; shard < ShardCount; shard++)
            {
                core.AddReplica(Replica(node, shard), context: 5);
            }

            core.Feed(new GossipInput.PeerUp(node));
        }

        var named = new SortedSet<ReplicaId>();
        for (var round = 0; round < 100 && named.Count < 900 * ShardCount; round++)
        {
            var effects = core.Receive(B, new GossipMessage.DigestBuckets(1, [0, 0, 0, 0, 0, 0, 0, 0], Synced: true));
            var contexts = Assert.Single(effects.Sent<GossipMessage.DigestContexts>(B));
            Assert.InRange(contexts.Contexts.Sum(context => 48 + context.Replica.Node.Address.Length), 1, 56 * 1024);
            Assert.Equal(16, contexts.BucketsPerShard);
            named.UnionWith(contexts.Contexts.Select(context => context.Replica));
        }

        Assert.Equal(900 * ShardCount, named.Count);
    }

    [Fact]
    public void Oversized_bucket_is_truncated()
    {
        var core = Synced(new GossipOptions { DigestBytesMax = 500 }, B);
        foreach (var node in ManyNodes(50))
        {
            core.AddReplica(Replica(node), context: 5);
        }

        Assert.InRange(ContextsIn(core, bucket: 0).Length, 1, 10);
    }

    [Fact]
    public void Context_of_a_returned_peer_is_reported_once_and_only_from_the_answer_to_the_request()
    {
        var core = WithReplica(Replica(B), context: 5, B);
        var request = new GossipInput.ContextRequested(Replica(B), Token: 7, IsRetry: false);
        var question = core.Feed(request).Sent<GossipMessage.DigestContexts>(B).Single().Question;
        core.Feed(request with { IsRetry = true });
        var digest = Contexts(bucket: 0, new(Replica(B), 9), new(Replica(C), 4));

        Assert.Empty(Targets(new GossipMessage.DigestEqual(Synced: true)));
        Assert.Empty(Targets(digest));
        var target = Assert.Single(Targets(digest with { AnswerTo = question }));
        Assert.Equal((B, 7UL, new ReplicaContext(Replica(B), 9)), (target.Node, target.Token, Assert.Single(target.Contexts)));
        Assert.Empty(Targets(digest with { AnswerTo = question }));

        IEnumerable<GossipEffect.ShowWhenCaughtUp> Targets(GossipMessage message) =>
            core.Receive(B, message).OfType<GossipEffect.ShowWhenCaughtUp>();
    }

    [Fact]
    public void Request_to_relay_a_question_about_an_unknown_shard_is_a_violation()
    {
        var core = Synced(options: null, B, C);
        var request = new GossipMessage.DigestContexts(1, [], [], Reply: false, Synced: true) { Subject = Replica(C, shard: 200) };

        Assert.Equal([GossipViolation.MalformedDigest], core.Receive(B, request).Violations());
    }

    private static NodeId[] ManyNodes(int count) =>
        [.. Enumerable.Range(0, count).Select(i => Node($"10.0.{i / 250}.{i % 250}:4053", counter: 1_000))];

    private static ImmutableArray<ReplicaContext> ContextsIn(CoreDriver core, int bucket) =>
        core.Receive(B, new GossipMessage.DigestContexts(1, [bucket], [], Reply: true, Synced: true))
            .Sent<GossipMessage.DigestContexts>(B)
            .Single()
            .Contexts;

    private static ulong RootOf(CoreDriver core) => RootOf(core, Node("temporary-peer", counter: 1));

    private static ulong RootOf(CoreDriver core, NodeId peer)
    {
        var root = core.Feed(new GossipInput.PeerUp(peer)).Sent<GossipMessage.DigestRoot>(peer).Single().Root;
        core.Feed(new GossipInput.PeerGone(peer));
        return root;
    }

    private static GossipMessage.DigestBuckets BucketsOf(CoreDriver core, NodeId? from = null) =>
        core.Receive(from ?? B, new GossipMessage.DigestRoot(RootOf(core) + 1, LastPush: 0, Synced: true))
            .Sent<GossipMessage.DigestBuckets>()
            .Single();
}
