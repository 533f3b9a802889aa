using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests the retries of a digest exchange when the peer does not respond with its contexts. A replica is the data that one shard of one
/// node writes, and a node's context for it is the sequence number up to which the node has applied it. A digest exchange compares the
/// contexts of two nodes: first one root hash, then a hash per bucket, then the contexts in unequal buckets.
/// </summary>
public sealed class DigestRepeatTests
{
    // The minimum retry timeout: a tenth of the round interval.
    private static readonly TimeSpan TimeoutMin = TimeSpan.FromMilliseconds(20);

    [Fact]
    public void Bucket_hashes_are_retried_twice_with_exponential_backoff()
    {
        var core = WithContext(7);
        Assert.Single(core.Receive(B, Root(1)).Sent<GossipMessage.DigestBuckets>(B));

        Assert.Equal([20, 60], core.TimesOf<GossipMessage.DigestBuckets>());
    }

    [Fact]
    public void Contexts_are_retried_twice_with_exponential_backoff()
    {
        var core = WithContext(7);
        var first = Assert.Single(core.Receive(B, HashesOf(WithContext(8))).Sent<GossipMessage.DigestContexts>(B));

        Assert.Empty(core.Advance(0.99 * TimeoutMin).Sent<GossipMessage.DigestContexts>());
        var second = Assert.Single(core.Advance(0.01 * TimeoutMin).Sent<GossipMessage.DigestContexts>(B));
        Assert.True(second.Reply);
        Assert.Equal<int>(first.Buckets, second.Buckets);
        Assert.Equal<ReplicaContext>(first.Contexts, second.Contexts);
        Assert.Equal([40], core.TimesOf<GossipMessage.DigestContexts>());
    }

    [Fact]
    public void Retries_stop_when_the_contexts_of_the_peer_arrive()
    {
        var core = WithContext(7);
        core.Receive(B, Root(1));
        core.Receive(B, Contexts(reply: true));
        Assert.Empty(core.TimesOf<GossipMessage.DigestBuckets>());

        core.Receive(B, HashesOf(WithContext(8)));
        core.Receive(B, Contexts(reply: false));
        Assert.Empty(core.TimesOf<GossipMessage.DigestContexts>());
    }

    [Fact]
    public void Retries_stop_when_the_states_become_equal()
    {
        var other = WithContext(8);
        var root = RootOf(other);
        var hashes = HashesOf(other);
        var core = WithContext(7);
        core.Receive(B, root);
        core.Receive(C, hashes);
        core.Feed(new GossipInput.ContextMoved(Replica(D), PositionAt(8)));

        Assert.Empty(core.TimesOf<GossipMessage.DigestBuckets>());
        Assert.Empty(core.TimesOf<GossipMessage.DigestContexts>());
    }

    [Fact]
    public void Equal_bucket_hashes_are_answered_with_DigestEqual_which_stops_the_retries()
    {
        var core = WithContext(7);
        Assert.Single(core.Receive(B, HashesOf(WithContext(7))).Sent<GossipMessage.DigestEqual>(B));

        core.Receive(B, Root(1));
        core.Receive(B, new GossipMessage.DigestEqual(Synced: true));
        Assert.Empty(core.TimesOf<GossipMessage.DigestBuckets>());
    }

    [Fact]
    public void Duplicate_bucket_hashes_do_not_reset_the_backoff()
    {
        var core = WithContext(7);
        var hashes = HashesOf(WithContext(8));
        core.Receive(B, hashes);
        core.Advance(0.5 * TimeoutMin);
        Assert.Single(core.Receive(B, hashes).Sent<GossipMessage.DigestContexts>(B));

        Assert.Equal([10, 50], core.TimesOf<GossipMessage.DigestContexts>(stepMs: 10));
    }

    [Fact]
    public void Retries_stop_when_the_peer_is_suspect_or_gone()
    {
        var core = WithContext(7);
        core.Receive(B, Root(1));
        core.Receive(C, Root(1));
        core.Feed(new GossipInput.PeerSuspected(B));
        core.Feed(new GossipInput.PeerGone(C));

        Assert.Empty(core.TimesOf<GossipMessage.DigestBuckets>());
    }

    [Fact]
    public void Large_context_messages_are_not_retried()
    {
        var core = WithContext(7);
        for (var i = 0; i < 300; i++)
        {
            core.AddReplica(Replica(Node($"node{i}", counter: 1_000)), context: 1);
        }

        Assert.InRange(
            Assert.Single(core.Receive(B, HashesOf(WithContext(8))).Sent<GossipMessage.DigestContexts>(B)).Contexts.Length,
            257,
            301
        );
        Assert.Empty(core.TimesOf<GossipMessage.DigestContexts>());
    }

    [Fact]
    public void Late_response_increases_the_next_retry_timeout()
    {
        var core = WithContext(7);
        var request = HashesAfter(core, Root(1));
        core.Advance(2.5 * TimeoutMin);
        core.Receive(B, Contexts(reply: true, request.Question));
        core.Receive(B, Root(2));

        // The response took 50 ms from the first request, and the timeout is twice that.
        Assert.Equal([100, 300], core.TimesOf<GossipMessage.DigestBuckets>());
    }

    [Fact]
    public void Response_that_arrives_after_all_retries_still_increases_the_next_timeout()
    {
        var core = WithContext(7);
        var request = HashesAfter(core, Root(1));
        Assert.Equal([20, 60], core.TimesOf<GossipMessage.DigestBuckets>(durationMs: 200));
        core.Receive(B, Contexts(reply: true, request.Question));
        core.Receive(B, Root(2));

        Assert.Equal([400, 1_200], core.TimesOf<GossipMessage.DigestBuckets>());
    }

    [Fact]
    public void Contexts_echo_the_token_of_the_request_and_carry_a_new_token()
    {
        var core = WithContext(7);
        var hashes = HashesOf(WithContext(8));
        Assert.NotEqual(0ul, hashes.Question);

        var answer = Assert.Single(core.Receive(B, hashes).Sent<GossipMessage.DigestContexts>(B));
        Assert.Equal(hashes.Question, answer.AnswerTo);
        var repeated = Assert.Single(core.Advance(TimeoutMin).Sent<GossipMessage.DigestContexts>(B));
        Assert.Equal(hashes.Question, repeated.AnswerTo);
        Assert.NotEqual(answer.Question, repeated.Question);

        var last = Assert.Single(WithContext(8).Receive(B, answer).Sent<GossipMessage.DigestContexts>(B));
        Assert.Equal((0ul, answer.Question), (last.Question, last.AnswerTo));
    }

    private static CoreDriver WithContext(ulong context) => CoreDriver.WithReplica(Replica(D), context, B, C);

    private static GossipMessage.DigestRoot Root(ulong root) => new(root, 0, Synced: true);

    private static GossipMessage.DigestContexts Contexts(bool reply, ulong answerTo = 0) =>
        new(1, [0], [], reply, Synced: true, AnswerTo: answerTo);

    private static GossipMessage.DigestRoot RootOf(CoreDriver core) =>
        core.Feed(new GossipInput.PeerUp(Node("temporary-peer", counter: 1))).Sent<GossipMessage.DigestRoot>().Single();

    private static GossipMessage.DigestBuckets HashesOf(CoreDriver core) => HashesAfter(core, Root(1));

    private static GossipMessage.DigestBuckets HashesAfter(CoreDriver core, GossipMessage.DigestRoot root) =>
        core.Receive(B, root).Sent<GossipMessage.DigestBuckets>().Single();
}
