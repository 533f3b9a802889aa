using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>
/// Tests held presences, which stay listed for their leave grace while their node is down. Each test starts with Ann and Bob held. A node
/// returns when it is up again, and is shown when its current presences become visible to readers.
/// </summary>
/// <remarks>
/// A dot is the sequence number of the operation that last wrote a presence. A delta carries a range of operations. A snapshot, which may
/// arrive in chunks, carries only the remaining presences, and its <c>Removals</c> are <c>default</c>. An incarnation identifies one run of
/// a process. The holder of a lease is the node that tracks it, and its term rises with each new holder.
/// </remarks>
public sealed class HeldPresenceTests
{
    private static readonly TimeSpan Grace = TimeSpan.FromHours(1);
    private static readonly Presence Ann = PeerPresence("ann", dot: 1, "r1");
    private static readonly Presence Bob = PeerPresence("bob", dot: 2, "r2");

    private readonly CoreDriver _core = WithPeer();

    public HeldPresenceTests()
    {
        DeliverDelta(from: 0, to: 2, [Ann, Bob], []);
        _core.Feed(new MembershipEffect.NodeDown(Other));
        Assert.Empty(Diffs(_core.Advance(TimeSpan.FromMinutes(1))));
    }

    [Fact]
    public void Only_the_presence_that_was_untracked_during_the_outage_leaves_when_its_node_returns()
    {
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));

        var left = AdvanceUntilShown(DeliverDelta(from: 2, to: 3, [], [new Removal(Sequence: 3, Ann.Dot, RemovalCause.Untracked)]));

        Assert.Equal([(Ann, LeaveReason.Untracked)], left.SelectMany(diff => diff.Leaves));
        Assert.Empty(Diffs(_core.Advance(2 * Grace)));
    }

    [Fact]
    public void Held_presence_leaves_if_the_snapshot_of_the_returned_node_omits_it()
    {
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));

        var left = AdvanceUntilShown(
            Diffs(
                _core.Feed(
                    new GossipEffect.DeliverChanges(
                        new ReplicaChanges(PeerReplica, From: 0, To: 3, AsOf: 3, LatestVersion: 3, [Bob], Removals: default),
                        Other,
                        PushNumber: 2
                    )
                )
            )
        );

        Assert.Equal([(Ann, LeaveReason.Unobserved)], left.SelectMany(diff => diff.Leaves));
        Assert.Empty(Diffs(_core.Advance(2 * Grace)));
    }

    [Fact]
    public void Held_presence_stays_listed_if_its_update_arrives_after_the_node_is_shown()
    {
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));
        DeliverChunk(from: 0, to: 2, Bob);
        _core.ReportContext(2);

        var late = PeerPresence("ann", dot: 5, "r5");
        var updated = DeliverChunk(from: 2, to: 10, late);
        Assert.Equal([late], updated.SelectMany(diff => diff.Updates).Select(update => update.Presence));
        Assert.Empty(Diffs(_core.Advance(2 * Grace)));

        var left = DeliverDelta(from: 10, to: 11, [], [new Removal(Sequence: 11, late.Dot, RemovalCause.Untracked)]);
        Assert.Equal([(late, LeaveReason.Untracked)], left.SelectMany(diff => diff.Leaves));
    }

    [Fact]
    public void Held_presence_leaves_if_it_is_updated_and_untracked_before_its_node_is_shown()
    {
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));
        DeliverDelta(from: 2, to: 3, [PeerPresence("ann", dot: 3, "r3")], [new Removal(Sequence: 3, Ann.Dot, RemovalCause.Updated)]);

        var left = AdvanceUntilShown(DeliverDelta(from: 3, to: 4, [], [new Removal(Sequence: 4, Removed: 3, RemovalCause.Untracked)]));

        Assert.Equal(["ann"], left.SelectMany(diff => diff.KeysLeft));
    }

    [Fact]
    public void Held_presence_leaves_if_its_node_rejoins_without_it_after_being_removed()
    {
        _core.Feed(new MembershipEffect.NodeRemoved(Other, LeaveReason.NodeDown));
        Assert.Empty(Diffs(_core.Advance(TimeSpan.FromMinutes(1))));
        _core.Feed(new MembershipEffect.NodeUp(PeerRecord));
        var snapshot = new ReplicaChanges(PeerReplica, From: 0, To: 3, AsOf: 3, LatestVersion: 3, [Bob], Removals: default);

        var left = AdvanceUntilShown(Diffs(_core.Feed(new GossipEffect.DeliverChanges(snapshot, Other, PushNumber: 2))));

        Assert.Equal([(Ann, LeaveReason.Unobserved)], left.SelectMany(diff => diff.Leaves));
        Assert.Empty(Diffs(_core.Advance(2 * Grace)));
    }

    [Fact]
    public void Second_device_on_the_same_node_does_not_replace_a_held_presence()
    {
        var phone = new Presence(PeerReplica, 3, new PresenceId(Room, "ann", "connection:c2"), "r3", Meta.Empty, Grace);
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));
        DeliverDelta(from: 2, to: 4, [phone, PeerPresence("ann", dot: 4, "r4")], [new Removal(Sequence: 4, Ann.Dot, RemovalCause.Updated)]);

        var shown = _core.ReportContext(4);

        Assert.Equal([phone], shown.SelectMany(diff => diff.Joins));
        Assert.Empty(shown.SelectMany(diff => diff.Leaves));
    }

    /// <summary>
    /// The leave of the old connection must wait until the node is shown, because only then is the new connection listed.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Key_stays_listed_if_the_user_reconnected_during_the_outage(bool isSnapshot)
    {
        var reconnected = new Presence(PeerReplica, 3, new PresenceId(Room, "ann", "connection:c2"), "r3", Meta.Empty, Grace);
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));

        var diffs = AdvanceUntilShown(
            isSnapshot
                ? Diffs(
                    _core.Feed(
                        new GossipEffect.DeliverChanges(
                            new ReplicaChanges(
                                PeerReplica,
                                From: 0,
                                To: 4,
                                AsOf: 4,
                                LatestVersion: 4,
                                [Bob, reconnected],
                                Removals: default
                            ),
                            Other,
                            PushNumber: 2
                        )
                    )
                )
                : DeliverDelta(from: 2, to: 4, [reconnected], [new Removal(Sequence: 4, Ann.Dot, RemovalCause.Replaced)])
        );

        Assert.Equal([reconnected], diffs.SelectMany(diff => diff.Joins));
        Assert.Equal([Ann], diffs.SelectMany(diff => diff.Leaves).Select(leave => leave.Presence));
        Assert.Empty(diffs.SelectMany(diff => diff.KeysLeft));
    }

    [Fact]
    public void Untracked_presence_leaves_if_its_node_goes_down_again_before_being_shown()
    {
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));
        Assert.Empty(DeliverDelta(from: 2, to: 3, [], [new Removal(Sequence: 3, Ann.Dot, RemovalCause.Untracked)]));

        var left = Diffs(_core.Feed(new MembershipEffect.NodeDown(Other)));

        Assert.Equal([(Ann, LeaveReason.Untracked)], left.SelectMany(diff => diff.Leaves));
    }

    [Fact]
    public void Held_presences_leave_if_their_node_returns_with_a_restarted_empty_shard()
    {
        _core.Feed(new MembershipEffect.NodeReturned(new NodeRecord(Other, 0, [new ShardEpoch(Shard: 0, Epoch: 1, CompleteAt: 0)])));

        var left = _core.ReportContext(0);

        Assert.Equal(["ann", "bob"], left.SelectMany(diff => diff.KeysLeft).Order());
    }

    [Fact]
    public void Held_presence_leaves_if_a_snapshot_that_follows_a_delta_omits_it()
    {
        var carol = PeerPresence("carol", dot: 3, "r3");
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));
        DeliverDelta(from: 2, to: 3, [carol], []);

        var left = AdvanceUntilShown(
            Diffs(
                _core.Feed(
                    new GossipEffect.DeliverChanges(
                        new ReplicaChanges(PeerReplica, From: 0, To: 10, AsOf: 10, LatestVersion: 10, [Bob, carol], Removals: default),
                        Other,
                        PushNumber: 10
                    )
                )
            )
        );

        Assert.Equal([(Ann, LeaveReason.Unobserved)], left.SelectMany(diff => diff.Leaves));
    }

    [Fact]
    public void Untracked_presence_leaves_after_a_second_outage_interrupted_its_update()
    {
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));
        _core.ReportContext(2);
        DeliverChunk(from: 0, to: 2, Bob);
        _core.Feed(new MembershipEffect.NodeDown(Other));
        _core.Advance(TimeSpan.FromMinutes(1));
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));
        DeliverChunk(from: 2, to: 10, PeerPresence("ann", dot: 5, "r5"));

        var left = AdvanceUntilShown(DeliverDelta(from: 10, to: 11, [], [new Removal(Sequence: 11, Removed: 5, RemovalCause.Untracked)]));

        Assert.Equal(["ann"], left.SelectMany(diff => diff.KeysLeft));
    }

    [Fact]
    public void Held_presence_leaves_if_its_node_had_raised_its_incarnation_before_the_first_write()
    {
        var node = new NodeRecord(new NodeId(Other.Address, new Incarnation(2, Other.Incarnation.ProcessId)), 0, []);
        var replica = new ReplicaId(node.Node, 0, 0);
        var ann = new Presence(replica, 1, CoreDriver.Id("ann"), "r1", Meta.Empty, Grace);
        var core = WithPeer();
        core.Feed(new MembershipEffect.NodeRenamed(Other, node));
        core.Feed(
            new GossipEffect.DeliverChanges(
                new ReplicaChanges(replica, From: 0, To: 1, AsOf: 1, LatestVersion: 1, [ann], []),
                node.Node,
                PushNumber: 1
            )
        );
        core.Feed(new MembershipEffect.NodeDown(node.Node));
        core.Advance(TimeSpan.FromMinutes(1));
        core.Feed(new MembershipEffect.NodeReturned(node));

        core.Feed(
            new GossipEffect.DeliverChanges(
                new ReplicaChanges(replica, From: 0, To: 2, AsOf: 2, LatestVersion: 2, [], Removals: default),
                node.Node,
                PushNumber: 2
            )
        );
        var left = core.ReportContext(2);

        Assert.Equal([(ann, LeaveReason.Unobserved)], left.SelectMany(diff => diff.Leaves));
    }

    /// <summary>The lease's owner may still be alive and renew it through another node.</summary>
    [Fact]
    public void New_connection_replaces_a_held_connection_but_not_a_held_lease_of_the_same_key()
    {
        var lease = new Presence(PeerReplica, 3, new PresenceId(Room, "ann", "lease:bot"), "r3", Meta.Empty, Grace, term: 1);
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));
        DeliverDelta(from: 2, to: 3, [lease], []);
        _core.ReportContext(3);
        _core.Feed(new MembershipEffect.NodeDown(Other));
        _core.Advance(TimeSpan.Zero);

        var joined = Diffs(
            _core.Write(
                new WriteOperation.Track(new PresenceId(Room, "ann", "connection:2"), "r4", Meta.Empty, TimeSpan.Zero, OrUpdate: false)
            )
        );

        Assert.Equal([(Ann, LeaveReason.Replaced)], joined.SelectMany(diff => diff.Leaves));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Lease_that_was_taken_over_leaves_without_a_grace_when_its_old_holder_goes_down(bool hasEnded)
    {
        var id = new PresenceId(Room, "carol", "lease:bot");
        var (first, track) = (
            new Presence(PeerReplica, 3, id, "r3", Meta.Empty, Grace, term: 1),
            new WriteOperation.Track(id, "r4", Meta.Empty, Grace, true, Grace)
        );
        _core.Feed(new MembershipEffect.NodeReturned(PeerRecord));
        DeliverDelta(from: 2, to: 3, [first], []);
        _core.ReportContext(3);
        _core.Write(track);
        if (hasEnded)
            _core.Write(new WriteOperation.EndLease(id));

        var down = _core.Feed(new MembershipEffect.NodeDown(Other));

        Assert.Equal([(first, LeaveReason.NodeDown)], Diffs([.. down, .. _core.Advance(TimeSpan.Zero)]).SelectMany(diff => diff.Leaves));
    }

    [Fact]
    public void Held_lease_leaves_when_an_earlier_holder_takes_it_back()
    {
        var (id, third) = (new PresenceId(Room, "carol", "lease:bot"), new NodeId("127.0.0.1:3", new Incarnation(1, 3)));
        var core = WithPeer();
        core.Feed(new MembershipEffect.NodeUp(new NodeRecord(third, 0, [])));
        List<TopicDiff> PushLease(NodeId node, ulong dot, int term)
        {
            var presence = new Presence(new ReplicaId(node, 0, 0), dot, id, $"r{term}", Meta.Empty, Grace, term);
            var changes = new ReplicaChanges(
                presence.Replica,
                dot - 1,
                dot,
                dot,
                dot,
                [presence],
                dot == 1 ? [] : [new Removal(dot, dot - 1, RemovalCause.Updated)]
            );
            return Diffs(core.Feed(new GossipEffect.DeliverChanges(changes, node, PushNumber: dot)));
        }

        PushLease(third, dot: 1, term: 1);
        PushLease(Other, dot: 1, term: 2);
        core.Feed(new MembershipEffect.NodeDown(Other));
        core.Advance(TimeSpan.FromMinutes(1));

        var taken = PushLease(third, dot: 2, term: 3);

        Assert.Equal(
            [("r2", LeaveReason.Replaced)],
            taken.SelectMany(diff => diff.Leaves).Select(leave => (leave.Presence.Ref, leave.Reason))
        );
    }

    [Fact]
    public void Lease_end_is_sent_to_a_new_holder_whose_presence_replaces_a_held_one()
    {
        var (id, third) = (new PresenceId(Room, "carol", "lease:bot"), new NodeId("127.0.0.1:3", new Incarnation(1, 3)));
        var core = WithPeer();
        core.Feed(new MembershipEffect.NodeUp(new NodeRecord(third, 0, [])));
        List<ReplicationEffect> PushLease(NodeId node, int term)
        {
            var presence = new Presence(new ReplicaId(node, 0, 0), 1, id, $"r{term}", Meta.Empty, Grace, term);
            return core.Feed(
                new GossipEffect.DeliverChanges(
                    new ReplicaChanges(presence.Replica, From: 0, To: 1, AsOf: 1, LatestVersion: 1, [presence], []),
                    node,
                    PushNumber: 1
                )
            );
        }

        PushLease(Other, term: 1);
        core.Feed(new MembershipEffect.NodeDown(Other));
        core.Advance(TimeSpan.FromMinutes(1));
        core.Write(new WriteOperation.EndLease(id));

        Assert.Equal(id, PushLease(third, term: 2).OfType<ReplicationEffect.LogLeaseEnds>().Single().Ends.Single().Id);
    }

    /// <summary>Reports a context that the core has reached, so that the node is shown, and appends the resulting diffs.</summary>
    private List<TopicDiff> AdvanceUntilShown(List<TopicDiff> before) => [.. before, .. _core.ReportContext(2)];

    private List<TopicDiff> DeliverChunk(ulong from, ulong to, Presence entry) =>
        Diffs(
            _core.Feed(
                new GossipEffect.DeliverChanges(
                    new ReplicaChanges(PeerReplica, from, to, AsOf: 10, LatestVersion: 10, [entry], Removals: default),
                    Other,
                    PushNumber: to
                )
            )
        );

    private static Presence PeerPresence(string key, ulong dot, string @ref) =>
        new(PeerReplica, dot, CoreDriver.Id(key), @ref, Meta.Empty, Grace);

    private List<TopicDiff> DeliverDelta(ulong from, ulong to, ImmutableArray<Presence> entries, ImmutableArray<Removal> removals) =>
        Diffs(
            _core.Feed(
                new GossipEffect.DeliverChanges(new ReplicaChanges(PeerReplica, from, to, to, to, entries, removals), Other, PushNumber: to)
            )
        );
}
