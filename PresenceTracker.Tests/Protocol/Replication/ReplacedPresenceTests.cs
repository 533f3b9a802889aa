using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>
/// A user moves between two live nodes. This node receives the leave from the first and the join from the second, in either order. When a
/// lease moves, its new presence has a higher term.
/// </summary>
public sealed class ReplacedPresenceTests
{
    private static readonly TimeSpan Grace = TimeSpan.FromHours(1);
    private static readonly ReplicaId Third = new(new NodeId("127.0.0.1:3", new Incarnation(1, 3)), 0, 0);

    private readonly CoreDriver _core = WithPeer();

    public ReplacedPresenceTests() => _core.Feed(new MembershipEffect.NodeUp(new NodeRecord(Third.Node, 0, [])));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Key_stays_listed_when_a_connection_moves_to_another_node(bool isEndFirst)
    {
        var (before, after) = (Connection(PeerReplica), Connection(Third));

        var diffs = Move(before, after, isEndFirst);

        Assert.Equal(
            [PresenceEvent.Joined(after), PresenceEvent.Left(before, LeaveReason.Replaced)],
            diffs.SelectMany(diff => diff.Events)
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Key_stays_listed_when_a_lease_moves_to_another_node(bool isEndFirst)
    {
        var (before, after) = (Lease(PeerReplica, term: 1), Lease(Third, term: 2));

        var diffs = Move(before, after, isEndFirst);

        Assert.Equal(
            [PresenceEvent.Joined(after), PresenceEvent.Left(before, LeaveReason.Replaced)],
            diffs.SelectMany(diff => diff.Events)
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Replaced_presence_leaves_after_a_short_wait_if_no_successor_arrives(bool isLease)
    {
        var before = isLease ? Lease(PeerReplica, term: 1) : Connection(PeerReplica);
        Join(before);

        Assert.Empty(End(before, RemovalCause.Replaced));
        Assert.Empty(Diffs(_core.Advance(TimeSpan.FromMilliseconds(1_999))));
        Assert.Equal([(before, LeaveReason.Replaced)], Diffs(_core.Advance(TimeSpan.FromMilliseconds(1))).SelectMany(diff => diff.Leaves));
    }

    [Fact]
    public void Replaced_lease_leaves_immediately_if_its_successor_has_already_left()
    {
        var (before, after) = (Lease(PeerReplica, term: 1), Lease(Third, term: 2));
        Join(before);
        Join(after);
        End(after, RemovalCause.Untracked);

        Assert.Equal(["ann"], End(before, RemovalCause.Replaced).SelectMany(diff => diff.KeysLeft));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_reconnect_is_one_diff_although_the_user_has_another_device(bool isEndFirst)
    {
        var fourth = new ReplicaId(new NodeId("127.0.0.1:4", new Incarnation(1, 4)), 0, 0);
        _core.Feed(new MembershipEffect.NodeUp(new NodeRecord(fourth.Node, 0, [])));
        Join(Connection(fourth));
        var (before, after) = (Connection(PeerReplica, attempt: 1), Connection(Third, attempt: 2));

        var diff = Assert.Single(Move(before, after, isEndFirst, RemovalCause.Superseded));

        Assert.Equal([PresenceEvent.Joined(after), PresenceEvent.Left(before, LeaveReason.Replaced)], diff.Events.AsEnumerable());
    }

    [Fact]
    public void A_lower_attempt_is_listed_only_if_it_long_outlives_the_higher_one()
    {
        var (lower, higher) = (Connection(PeerReplica, attempt: 1), Connection(Third, attempt: 2));
        Join(higher);

        Assert.Empty(Join(lower));
        Assert.Equal(["ann"], End(higher, RemovalCause.Untracked).SelectMany(diff => diff.KeysLeft));
        Assert.Empty(Diffs(_core.Advance(TimeSpan.FromSeconds(44))));
        Assert.Equal([PresenceEvent.Joined(lower)], Diffs(_core.Advance(TimeSpan.FromSeconds(46))).SelectMany(diff => diff.Events));
    }

    [Fact]
    public void An_invisible_reconnect_looks_like_an_ordinary_leave()
    {
        var before = Connection(PeerReplica, attempt: 1);
        Join(before);

        var diffs = Join(Connection(Third, attempt: 2, isInvisible: true));

        Assert.Equal([PresenceEvent.Left(before, LeaveReason.Untracked)], diffs.SelectMany(diff => diff.Events));
    }

    private static Presence Connection(ReplicaId replica, uint attempt = 0, bool isInvisible = false) =>
        new(replica, 1, new PresenceId(Room, "ann", $"connection:{replica.Node.Address}"), replica.Node.Address, Meta.Empty, Grace)
        {
            Attempt = attempt == 0 ? default : new(Client: 7, Endpoint: 0, attempt),
            IsInvisible = isInvisible,
        };

    private static Presence Lease(ReplicaId replica, int term) =>
        new(replica, 1, new PresenceId(Room, "ann", "lease:http"), replica.Node.Address, Meta.Empty, TimeSpan.Zero, term);

    private List<TopicDiff> Move(Presence before, Presence after, bool isEndFirst, RemovalCause cause = RemovalCause.Replaced)
    {
        Join(before);
        List<TopicDiff> diffs = isEndFirst
            ? [.. End(before, cause), .. Diffs(_core.Advance(TimeSpan.FromMilliseconds(200))), .. Join(after)]
            : [.. Join(after), .. End(before, cause)];
        Assert.Empty(Diffs(_core.Advance(2 * Grace)));
        return diffs;
    }

    private List<TopicDiff> Join(Presence presence) =>
        Deliver(new ReplicaChanges(presence.Replica, From: 0, To: 1, AsOf: 1, LatestVersion: 1, [presence], []));

    private List<TopicDiff> End(Presence presence, RemovalCause cause) =>
        Deliver(new ReplicaChanges(presence.Replica, From: 1, To: 2, AsOf: 2, LatestVersion: 2, [], [new Removal(2, presence.Dot, cause)]));

    private List<TopicDiff> Deliver(ReplicaChanges changes) =>
        Diffs(_core.Feed(new GossipEffect.DeliverChanges(changes, changes.Replica.Node, PushNumber: changes.To)));
}
