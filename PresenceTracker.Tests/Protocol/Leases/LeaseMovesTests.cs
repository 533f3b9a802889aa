namespace PresenceTracker.Tests.Protocol.Leases;

/// <summary>
/// Which node holds a lease after faults. An ended lease stays ended even if its holder missed the end, unless it is renewed later.
/// <see cref="RandomLeaseTests"/> checks the same with random faults. A lease's holder is the node that tracks its presence, and an end is
/// an untrack of the lease.
/// </summary>
/// <remarks>
/// A lease's term rises each time another node takes the lease over. The holder with the lower term yields: it removes its presence.
/// </remarks>
public sealed class LeaseMovesTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReplicationTime = TimeSpan.FromMilliseconds(500);

    // Longer than the round trip of a request.
    private static readonly TimeSpan RoundTripTime = TimeSpan.FromMilliseconds(50);

    private readonly LeaseCluster _cluster = new(nodes: 3);

    private LeaseNode A => _cluster.Nodes[0];

    private LeaseNode B => _cluster.Nodes[1];

    private LeaseNode C => _cluster.Nodes[2];

    [Fact]
    public void Renewal_through_any_node_keeps_the_holder_and_causes_no_event()
    {
        TrackOnA();
        for (var i = 0; i < 10; i++)
        {
            (i % 2 == 0 ? B : C).Renew(status => Assert.Equal(TrackStatus.AlreadyTracked, status));
            _cluster.Run(LeaseCluster.Duration / 3);
        }

        Assert.Equal((A.Id, 1), OnlyHolder());
        Assert.All(_cluster.Nodes, node => Assert.Empty(node.Events));
    }

    [Fact]
    public void End_through_another_node_causes_one_leave()
    {
        TrackOnA();
        TrackStatus? ended = null;

        C.End(status => ended = status);
        _cluster.Run(ReplicationTime);

        Assert.Equal(TrackStatus.Untracked, ended);
        Assert.All(_cluster.Nodes, node =>
            Assert.Equal(
                (PresenceEventKind.Left, LeaveReason.Untracked),
                Assert.Single(node.Events.Select(change => (change.Kind, change.Reason)))
            )
        );
    }

    [Fact]
    public void One_of_two_concurrent_takeovers_wins_and_the_old_holder_yields_when_it_returns()
    {
        TrackOnA();
        _cluster.Isolate(A);
        B.Renew();
        _cluster.Run(TimeSpan.FromMilliseconds(0.1));
        C.Renew();
        _cluster.Run(Second - TimeSpan.FromMilliseconds(1));
        Assert.All(_cluster.Nodes, node => Assert.Empty(node.Events));
        _cluster.Run(ReplicationTime);

        // All copies have the same ref, so readers see only the oldest.
        Assert.Equal((A.Id, 1), OnlyHolder());
        Heal();

        // Both have term 2, and the later renewal wins.
        Assert.Equal((C.Id, 2), OnlyHolder());
        Assert.All(_cluster.Nodes, node => Assert.Empty(node.Events));
    }

    [Fact]
    public void Takeover_from_a_silent_holder_causes_no_event()
    {
        TrackOnA();
        _cluster.Isolate(A);
        B.Renew();
        _cluster.Run(2 * Second);
        Heal();

        Assert.Equal((B.Id, 2), OnlyHolder());
        Assert.All(_cluster.Nodes, node => Assert.Empty(node.Events));
    }

    [Fact]
    public void Returning_node_yields_to_an_adopter_that_has_a_later_renewal()
    {
        TrackOnAAndIsolateIt();
        C.Renew(status => Assert.Equal(TrackStatus.AlreadyTracked, status));
        _cluster.Run(ReplicationTime);
        var adopted = Assert.Single(B.Listed);
        Assert.Equal(2, adopted.Term);
        Heal();

        Assert.Equal(adopted.Node, OnlyHolder().Node);
    }

    [Fact]
    public void Returning_node_reclaims_a_lease_that_was_only_adopted_and_nobody_sees_an_event()
    {
        TrackOnAAndIsolateIt();
        Heal();

        Assert.Equal((A.Id, 3), OnlyHolder());
        Assert.All(_cluster.Nodes, node => Assert.Empty(node.Events));
    }

    [Fact]
    public void End_sent_to_a_silent_holder_is_unanswered_and_applies_when_the_holder_responds()
    {
        TrackOnA();
        _cluster.Isolate(A);
        TrackStatus? ended = null;
        B.End(status => ended = status);
        _cluster.Run(Second - TimeSpan.FromMilliseconds(1));
        Assert.Null(ended);
        _cluster.Run(TimeSpan.FromMilliseconds(5));
        Assert.Equal(TrackStatus.Unanswered, ended);

        _cluster.Heal();
        _cluster.Run(2 * Second);

        Assert.All(_cluster.Nodes, node => Assert.Equal(LeaveReason.Untracked, Assert.Single(node.Events).Reason));
    }

    [Fact]
    public void Crash_of_the_holders_shard_keeps_the_lease_and_term_and_causes_no_event()
    {
        TrackOnA();
        _cluster.Isolate(A);
        B.Renew();
        _cluster.Run(2 * Second);
        Heal();
        Assert.Equal((B.Id, 2), OnlyHolder());
        _cluster.Nodes.ForEach(node => node.Events.Clear());

        B.Crash();
        _cluster.Run(3 * Second);
        C.Renew(status => Assert.Equal(TrackStatus.AlreadyTracked, status));
        _cluster.Run(ReplicationTime);

        Assert.Equal((B.Id, 2), OnlyHolder());
        Assert.Empty(A.Events);
        Assert.Empty(C.Events);
    }

    [Fact]
    public void Holder_whose_shard_crashed_during_a_partition_keeps_its_old_term_and_yields()
    {
        TrackOnA();
        _cluster.Isolate(A);
        C.Renew();
        _cluster.Run(2 * Second);
        A.Crash();
        _cluster.Run(Second);
        Assert.Equal(1, Assert.Single(A.Listed).Term);
        Heal();

        Assert.Equal((C.Id, 2), OnlyHolder());
    }

    /// <summary>The next renewal must arrive before the remaining lease expires. Otherwise it tracks the lease again.</summary>
    [Fact]
    public void Renewal_at_the_old_holder_wins_over_an_earlier_takeover_after_a_partition()
    {
        const int SecondsLeft = 8;
        TrackOnAAndIsolateIt();
        C.Renew(status => Assert.Equal(TrackStatus.AlreadyTracked, status));
        _cluster.Run(LeaseCluster.Duration / 2);
        A.Renew(status => Assert.Equal(TrackStatus.AlreadyTracked, status));
        _cluster.Run((LeaseCluster.Duration / 2) - (SecondsLeft * Second));
        A.Renew(status => Assert.Equal(TrackStatus.AlreadyTracked, status));
        var expiresAt = _cluster.Now + LeaseCluster.Duration;
        Heal();

        _cluster.Run(expiresAt - _cluster.Now - Second);
        Assert.Equal((A.Id, 3), OnlyHolder());
        _cluster.Run(2 * Second);
        AssertNotListed();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Lease_ended_while_its_holder_was_down_does_not_return_with_the_holder(bool isRenewed)
    {
        TrackOnAAndIsolateIt();
        if (isRenewed)
        {
            B.Renew();
            _cluster.Run(ReplicationTime);
        }

        C.End(status => Assert.Equal(TrackStatus.Untracked, status));
        _cluster.Run(ReplicationTime);
        Heal();

        AssertNotListed();
    }

    [Fact]
    public void End_through_an_outdated_holder_also_ends_the_lease_at_the_new_holder()
    {
        TrackOnAAndIsolateIt();
        B.Renew();
        _cluster.Run(ReplicationTime);
        A.End(status => Assert.Equal(TrackStatus.Untracked, status));
        Heal();

        AssertNotListed();
    }

    [Fact]
    public void Lease_renewed_by_the_old_holder_after_the_end_stays()
    {
        TrackOnAAndIsolateIt();
        C.End();
        _cluster.Run(TimeSpan.FromMilliseconds(1));
        A.Renew(status => Assert.Equal(TrackStatus.AlreadyTracked, status));
        _cluster.Run(ReplicationTime);
        Heal();

        Assert.Equal(A.Id, OnlyHolder().Node);
    }

    [Fact]
    public void Lease_renewed_by_the_old_holder_before_the_end_is_removed()
    {
        TrackOnAAndIsolateIt();
        A.Renew();
        _cluster.Run(RoundTripTime);
        C.End();
        _cluster.Run(ReplicationTime);
        Heal();

        AssertNotListed();
    }

    [Fact]
    public void Renewal_sent_before_the_end_and_processed_after_it_does_not_restore_the_lease()
    {
        TrackOnA();
        C.Renew(status => Assert.Equal(TrackStatus.AlreadyTracked, status));
        _cluster.Run(ReplicationTime);
        A.Pause();
        C.Renew(status => Assert.Equal(TrackStatus.AlreadyTracked, status));
        _cluster.RunUntil(() => C.UpCount == 1, "the other nodes mark the holder as down");
        C.End();
        _cluster.Run(2 * Second);
        A.Resume();
        Heal();

        AssertNotListed();
    }

    [Fact]
    public void Lease_tracked_again_right_after_the_end_stays()
    {
        TrackOnA();
        B.End(status =>
        {
            Assert.Equal(TrackStatus.Untracked, status);
            C.Renew();
        });
        _cluster.Run(3 * Second);

        Assert.Equal(C.Id, OnlyHolder().Node);
    }

    [Fact]
    public void Crash_of_the_old_holders_shard_does_not_count_as_a_renewal()
    {
        TrackOnAAndIsolateIt();
        C.End();
        _cluster.Run(ReplicationTime);
        A.Crash();
        Heal();

        AssertNotListed();
    }

    /// <summary>Tracks the lease on A, and waits until all nodes list it.</summary>
    private void TrackOnA()
    {
        A.Renew(status => Assert.Equal(TrackStatus.Tracked, status));
        _cluster.Run(ReplicationTime);
        Assert.Equal((A.Id, 1), OnlyHolder());
        _cluster.Nodes.ForEach(node => node.Events.Clear());
    }

    private void TrackOnAAndIsolateIt()
    {
        TrackOnA();
        _cluster.Isolate(A);
        _cluster.RunUntil(() => B.Listed.Concat(C.Listed).All(lease => lease.Node != A.Id), "another node adopts the lease");
    }

    private void Heal()
    {
        _cluster.Heal();
        _cluster.RunUntilConnected();
    }

    private void AssertNotListed() => Assert.All(_cluster.Nodes, node => Assert.Empty(node.Listed));

    private (NodeId Node, int Term) OnlyHolder()
    {
        var listed = _cluster.Nodes.Select(node => Assert.Single(node.Listed)).Select(presence => (presence.Node, presence.Term)).ToList();
        return Assert.Single(listed.Distinct());
    }
}
