using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Faults;
using PresenceTracker.Simulator.Nodes;
using PresenceTracker.Tests.Protocol.Presences;

namespace PresenceTracker.Tests.Simulator;

/// <summary>
/// Verifies that the simulator's checkers detect violations. A replica is the data that one shard of one node writes, and a node's context
/// for it is the sequence number up to which the node has applied it.
/// </summary>
public sealed class CheckerTests
{
    private static readonly TopicView Empty = TopicView.Empty("room");
    private static readonly TopicView Alice = Empty.With(Presence("r1"), version: 1);

    [Fact]
    public void Duplicate_join_is_detected()
    {
        var subscriber = new Subscriber("room");
        subscriber.Begin(Alice);

        Assert.Throws<CheckFailedException>(() => subscriber.Apply(Diff(Alice, Alice, PresenceEvent.Joined(Presence("r1")))));
    }

    [Fact]
    public void Leave_of_an_absent_presence_is_detected()
    {
        var subscriber = new Subscriber("room");
        subscriber.Begin(Empty);

        Assert.Throws<CheckFailedException>(() =>
            subscriber.Apply(Diff(Empty, Empty, PresenceEvent.Left(Presence("r1"), LeaveReason.Untracked)))
        );
    }

    [Fact]
    public void List_that_does_not_match_its_diffs_is_detected()
    {
        var node = Node();
        var subscriber = new Subscriber("room");
        subscriber.Begin(Empty);
        var diff = Diff(Empty, Alice);
        subscriber.Apply(diff);

        Assert.Throws<CheckFailedException>(() => new DiffChecker().SubscriberNotified(node, subscriber, diff));
    }

    [Fact]
    public void Presence_that_was_never_tracked_is_detected()
    {
        var node = Node();
        var batch = new ChangeBatch(1, [Diff(Empty, Alice, PresenceEvent.Joined(Presence("r1")))]);
        var checker = new GhostChecker();
        checker.EpochBegan(node, new ReplicaId(node.StartedAs, 0, 0));

        Assert.Throws<CheckFailedException>(() => checker.Published(node, 0, new PublishedView(), batch, isRelease: false));
    }

    [Fact]
    public void Context_that_decreases_or_is_ahead_of_its_replica_is_detected()
    {
        var node = Node();
        var checker = new ContextChecker();
        var own = new ReplicaId(node.StartedAs, 0, 0);
        checker.EpochBegan(node, own);
        checker.ShardReported(
            node,
            0,
            new GossipInput.ReplicaAdded(own, new PullPosition(Context: 3, SnapshotReceivedTo: 3, SnapshotVersion: 0))
        );
        checker.ShardReported(
            node,
            0,
            new GossipInput.ContextMoved(own, new PullPosition(Context: 4, SnapshotReceivedTo: 4, SnapshotVersion: 0))
        );

        Assert.Throws<CheckFailedException>(() =>
            checker.ShardReported(
                node,
                0,
                new GossipInput.ContextMoved(own, new PullPosition(Context: 3, SnapshotReceivedTo: 3, SnapshotVersion: 0))
            )
        );
        Assert.Throws<CheckFailedException>(() =>
            checker.ShardReported(
                node,
                0,
                new GossipInput.ReplicaAdded(
                    Presence("r1").Replica,
                    new PullPosition(Context: 1, SnapshotReceivedTo: 1, SnapshotVersion: 0)
                )
            )
        );
    }

    [Fact]
    public void Oversized_membership_message_is_detected()
    {
        var node = Node();
        var update = new MemberUpdate(node.StartedAs, 1, UpdateKind.Alive);
        var self = new NodeRecord(node.StartedAs, 1, []);

        new MessageChecker().MembershipSent(node, "other:1", new MembershipMessage.Announcement(self, [update]));
        Assert.Throws<CheckFailedException>(() =>
            new MessageChecker().MembershipSent(
                node,
                "other:1",
                new MembershipMessage.Announcement(self, [.. Enumerable.Repeat(update, 1_000)])
            )
        );
    }

    private static TopicDiff Diff(TopicView before, TopicView after, params ImmutableArray<PresenceEvent> events) =>
        new(before, after, events);

    private static Presence Presence(string @ref) =>
        new(
            new ReplicaId(new NodeId("node0:4053", new Incarnation(1, 1)), 0, 0),
            1,
            new PresenceId("room", "alice", "connection:1"),
            @ref,
            Meta.Empty,
            TimeSpan.Zero
        );

    private static SimulatedNode Node() =>
        new SimulatedCluster(SwarmOptions.Draw(1) with { Faults = ImmutableArray<FaultKind>.Empty }, []).StartNode(0);
}
