namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests membership during and after network partitions and process pauses. An incarnation identifies one run of a process at an address. A
/// node refutes a suspicion or removal by announcing a higher refutation number. An incarnation's counter comes from the clock at startup,
/// and the higher counter wins.
/// </summary>
public sealed class PartitionTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Paused_node_suspects_no_peer_and_returns_with_the_same_incarnation()
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(3);

        nodes[2].Suspend();
        cluster.Run(TimeSpan.FromSeconds(60));
        Assert.Equal(["c:1"], nodes[0].MembersIn(MemberState.Down));
        nodes[2].Resume();
        cluster.Run(Second);

        Assert.True(cluster.AllSeeEachOther());
        Assert.Empty(nodes[2].Events);
        Assert.Single(nodes[0].Events.OfType<MembershipEffect.NodeReturned>());
        Assert.Empty(nodes[0].Events.OfType<MembershipEffect.NodeRemoved>());
    }

    [Fact]
    public void A_node_that_outlives_its_own_removal_refutes_it_and_is_up_again_within_two_seconds()
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(3);

        nodes[2].Suspend();
        cluster.Run(TimeSpan.FromMinutes(21));
        Assert.Equal(["c:1"], nodes[0].MembersIn(MemberState.Removed));
        cluster.ClearEvents();
        nodes[2].Resume();
        cluster.Run(2 * Second);

        Assert.True(cluster.AllSeeEachOther());
        Assert.Single(nodes[0].Events.OfType<MembershipEffect.NodeUp>());
        Assert.Empty(nodes[2].Events);
        Assert.Equal(100UL, nodes[2].Core.Self.Node.Incarnation.Counter);
    }

    [Theory]
    [InlineData(12)]
    [InlineData(25 * 60)]
    [InlineData(50 * 60)]
    public void Cluster_recovers_within_two_seconds_after_a_partition_of_up_to_50_minutes(int seconds)
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(3);

        cluster.Isolate(nodes[0]);
        cluster.Run(TimeSpan.FromSeconds(seconds));
        Assert.Empty(nodes[0].MembersIn(MemberState.Up));
        Assert.Equal(["c:1"], nodes[1].MembersIn(MemberState.Up));
        cluster.Heal();
        cluster.Run(2 * Second);

        Assert.True(cluster.AllSeeEachOther());
    }

    /// <summary>
    /// By then the gossip about the failure has stopped. No other node probes the dead one, so none would confirm a new suspicion.
    /// </summary>
    [Theory]
    [InlineData(10)]
    [InlineData(50)]
    public void Isolated_node_learns_of_a_missed_failure_within_ten_seconds_after_the_partition_heals(int count)
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(count);
        var (isolated, dead) = (nodes[3], nodes[7]);
        cluster.Isolate(isolated);
        cluster.Run(Second);
        cluster.Kill(dead);
        cluster.Run(15 * Second);
        Assert.All(cluster.Nodes.Where(node => node != isolated), node => Assert.Contains(dead.Address, node.MembersIn(MemberState.Down)));
        Assert.DoesNotContain(dead.Address, isolated.MembersIn(MemberState.Down));
        cluster.Heal();

        cluster.Events.RunUntil(
            () => isolated.MembersIn(MemberState.Down).Contains(dead.Address),
            10 * Second,
            "the isolated node marks the dead node down"
        );
        cluster.Events.RunUntil(cluster.AllLiveNodesAreUp, Second, "all live nodes are up");
    }

    /// <summary>Each side reports the other side as down when they reconnect, although all nodes are alive.</summary>
    [Fact]
    public void Healing_a_partition_marks_no_node_down()
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(12);
        var (left, right) = (nodes[..6], nodes[6..]);
        foreach (var node in left)
        {
            Array.ForEach(right, other => cluster.Partition(node, other));
        }

        cluster.Run(TimeSpan.FromMinutes(1));
        cluster.ClearEvents();
        cluster.Heal();
        cluster.Events.RunUntil(cluster.AllSeeEachOther, 2 * Second, "the halves see each other");
        cluster.Run(TimeSpan.FromMinutes(1));

        Assert.All(nodes, node => Assert.Empty(node.Events.OfType<MembershipEffect.NodeDown>()));
    }

    [Fact]
    public void Nodes_that_could_always_reach_each_other_stay_up_when_a_partition_heals()
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(3);

        for (var heal = 0; heal < 20; heal++)
        {
            cluster.Isolate(nodes[0]);
            cluster.Run(TimeSpan.FromSeconds(20 + (0.37 * heal)));
            cluster.Heal();
            cluster.Run(30 * Second);
        }

        var down = nodes[1..].SelectMany(node => node.Events.OfType<MembershipEffect.NodeDown>()).Select(effect => effect.Node.Address);
        Assert.Equal(Enumerable.Repeat(nodes[0].Address, 40), down);
    }

    [Fact]
    public void Cluster_recovers_from_a_partition_that_outlasts_the_removal_records()
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(3);

        cluster.Isolate(nodes[0]);
        cluster.Run(TimeSpan.FromHours(25));
        cluster.Heal();
        cluster.Run(TimeSpan.FromSeconds(30));

        Assert.True(cluster.AllSeeEachOther());
    }

    [Theory]
    [InlineData(20)]
    [InlineData(25 * 60)]
    public void Nodes_that_joined_different_sides_of_a_partition_connect_when_it_heals(int seconds)
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(2);

        cluster.Partition(nodes[0], nodes[1]);
        cluster.Run(TimeSpan.FromSeconds(seconds));
        var left = cluster.Start("c:1", counter: 100, "a:1");
        var right = cluster.Start("d:1", counter: 100, "b:1");
        cluster.Partition(left, nodes[1]);
        cluster.Partition(left, right);
        cluster.Partition(right, nodes[0]);
        cluster.Run(3 * Second);
        Assert.Equal(["a:1"], left.MembersIn(MemberState.Up));
        Assert.Equal(["b:1"], right.MembersIn(MemberState.Up));
        cluster.Heal();
        cluster.Run(2 * Second);

        Assert.True(cluster.AllSeeEachOther());
    }

    [Fact]
    public void One_way_link_failure_causes_no_suspicion_if_indirect_probes_succeed()
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(3);

        cluster.PartitionOneWay(nodes[0], nodes[1]);
        cluster.Run(TimeSpan.FromMinutes(2));

        Assert.True(cluster.AllSeeEachOther());
        Assert.All(nodes, node => Assert.Empty(node.Events));
    }

    [Fact]
    public void One_way_link_failure_between_the_only_two_nodes_marks_both_down_until_it_heals()
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(2);

        cluster.PartitionOneWay(nodes[0], nodes[1]);
        cluster.Run(TimeSpan.FromSeconds(30));
        Assert.Equal(["a:1"], nodes[1].MembersIn(MemberState.Down));
        Assert.Equal(["b:1"], nodes[0].MembersIn(MemberState.Down));
        cluster.Heal();
        cluster.Run(2 * Second);

        Assert.True(cluster.AllSeeEachOther());
    }

    [Fact]
    public void Partitions_that_know_different_incarnations_of_an_address_converge_on_the_live_one()
    {
        var (cluster, nodes) = MembershipClusterTests.StartCluster(3);
        var (a, b, c) = (nodes[0], nodes[1], nodes[2]);
        cluster.Isolate(a);
        cluster.Run(TimeSpan.FromSeconds(20));

        // Only b sees an incarnation of c with counter 900. The next process at that address starts lower, at 110.
        cluster.Kill(c);
        var later = cluster.Start("c:1", counter: 900, "b:1");
        cluster.Run(5 * Second);
        cluster.Kill(later);
        cluster.Run(Second);
        cluster.Heal();
        cluster.Partition(b, later);
        var present = cluster.Start("c:1", counter: 110, "a:1");
        cluster.Run(5 * Second);
        Assert.Equal(110UL, present.Core.Self.Node.Incarnation.Counter);
        cluster.Heal();
        cluster.Run(5 * Second);

        Assert.True(cluster.AllSeeEachOther());
        Assert.True(present.Core.Self.Node.Incarnation.Counter > 900);
        Assert.Single(present.Events.OfType<MembershipEffect.IncarnationRaised>());
        Assert.Single(a.Events.OfType<MembershipEffect.NodeRenamed>());
        Assert.Null(present.StopCause);
    }
}
