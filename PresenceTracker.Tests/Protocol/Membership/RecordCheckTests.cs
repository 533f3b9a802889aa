using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests the validation of membership messages and of the records in them, each of which describes one node. A violation is invalid input
/// from a peer, which the node counts instead of throwing.
/// </summary>
public sealed class RecordCheckTests
{
    // Invalid addresses, counters that cannot be raised any further, and invalid lists of shard restarts (epochs) for a node with 8 shards.
    public static TheoryData<object> MalformedRecords() =>
        [
            Record(new NodeId("", new Incarnation(1, 1))),
            Record(new NodeId("b", new Incarnation(1, 1))),
            Record(new NodeId("b:0", new Incarnation(1, 1))),
            Record(new NodeId("b:65536", new Incarnation(1, 1))),
            Record(new NodeId("b c:1", new Incarnation(1, 1))),
            Record(new NodeId("[fe80::1%2]:1", new Incarnation(1, 1))),
            Record(new NodeId(new string('b', 254) + ":1", new Incarnation(1, 1))),
            Record(new NodeId("b:1", new Incarnation(ulong.MaxValue, 1))),
            Record(B, ulong.MaxValue),
            Record(B, refutation: 1, new ShardEpoch(Shard: 8, Epoch: 1, CompleteAt: 0)),
            Record(B, refutation: 1, new ShardEpoch(Shard: -1, Epoch: 1, CompleteAt: 0)),
            Record(B, refutation: 1, new ShardEpoch(Shard: 1, Epoch: 0, CompleteAt: 0)),
            Record(B, refutation: 1, new ShardEpoch(Shard: 2, Epoch: 1, CompleteAt: 0), new ShardEpoch(Shard: 1, Epoch: 1, CompleteAt: 0)),
            Record(B, refutation: 1, new ShardEpoch(Shard: 1, Epoch: 1, CompleteAt: 0), new ShardEpoch(Shard: 1, Epoch: 2, CompleteAt: 0)),
            new NodeRecord(B, 1, default),
        ];

    [Theory]
    [MemberData(nameof(MalformedRecords))]
    public void Malformed_record_is_a_violation_and_changes_nothing(object malformed)
    {
        var record = (NodeRecord)malformed; // The type is internal, so it cannot be in the public signature.
        AssertMalformed([
            new MembershipMessage.Hello(record, OwnAddress, ProtocolVersions.Own, "test", 8),
            new MembershipMessage.Welcome(record, "b:1", [], 0),
            new MembershipMessage.Ping(1, record, []),
            new MembershipMessage.PingRequest(1, record, Node("c:1", counter: 6), []),
            new MembershipMessage.Ack(1, record, []),
            new MembershipMessage.Nack(1, record, []),
            new MembershipMessage.Announcement(record, []),
        ]);
    }

    [Fact]
    public void Malformed_welcome_is_a_violation_and_changes_nothing()
    {
        AssertMalformed([
            Welcome(B, ulong.MaxValue),
            Welcome(B) with
            {
                Members = default,
            },
            Welcome(B, knownCounter: 0, new NodeId("nowhere", new Incarnation(1, 1))),
            Welcome(B, knownCounter: 0, [.. Enumerable.Range(1, 1001).Select(i => Node($"n:{i}", counter: 1))]),
        ]);
    }

    [Fact]
    public void Malformed_updates_are_a_violation_and_change_nothing()
    {
        ImmutableArray<MemberUpdate>[] malformed =
        [
            default,
            [.. Enumerable.Repeat(new MemberUpdate(C, 1, UpdateKind.Alive), MembershipOptions.UpdatesPerMessageMax + 1)],
            [new MemberUpdate(C, 1, UpdateKind.Suspect)],
            [new MemberUpdate(C, 1, UpdateKind.Suspect, "nowhere")],
            [new MemberUpdate(C, 1, UpdateKind.Down, "b:1")],
            [new MemberUpdate(C, ulong.MaxValue, UpdateKind.Down)],
            [new MemberUpdate(new NodeId("c", C.Incarnation), 1, UpdateKind.Down)],
        ];
        foreach (var updates in malformed)
        {
            var driver = WithMembers(B, C);
            var effects = driver.Receive(new MembershipMessage.Announcement(Record(B, refutation: 2), updates));
            Assert.Equal(MembershipViolationKind.MalformedRecord, effects.OnlyViolation());
            Assert.All(driver.Core.Members, member => Assert.Equal((MemberState.Up, 1UL), (member.State, member.Refutation)));
        }
    }

    private static void AssertMalformed(MembershipMessage[] messages)
    {
        foreach (var message in messages)
        {
            var driver = Started("b:1");
            Assert.Equal(MembershipViolationKind.MalformedRecord, driver.Receive(message).OnlyViolation());
            Assert.Empty(driver.Core.Members);
        }
    }
}
