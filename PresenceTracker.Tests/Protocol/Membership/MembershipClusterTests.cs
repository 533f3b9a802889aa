namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests several membership cores together, on virtual time. An incarnation identifies one run of a process at an address. A shard starts a
/// new epoch each time it restarts. An incarnation's counter comes from the clock at startup, and the higher counter wins.
/// </summary>
public sealed class MembershipClusterTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Three_nodes_that_know_one_seed_see_each_other_within_a_second()
    {
        var cluster = new VirtualCluster();
        var a = cluster.Start("a:1", counter: 100, "a:1");
        var b = cluster.Start("b:1", counter: 100, "a:1");
        cluster.Run(TimeSpan.FromMilliseconds(500));
        var c = cluster.Start("c:1", counter: 100, "a:1");
        cluster.Run(TimeSpan.FromMilliseconds(500));

        Assert.True(cluster.AllSeeEachOther());
        foreach (var node in new[] { a, b, c })
        {
            Assert.Single(node.Events.OfType<MembershipEffect.IdentityConfirmed>());
            Assert.Equal(2, node.Events.OfType<MembershipEffect.NodeUp>().Count());
        }
    }

    [Fact]
    public void Seeds_that_start_simultaneously_join_without_extra_events()
    {
        var cluster = new VirtualCluster();
        string[] all = ["a:1", "b:1", "c:1", "d:1", "e:1"];
        foreach (var address in all)
        {
            cluster.Start(address, counter: 100, all);
        }

        cluster.Run(TimeSpan.FromMinutes(5));

        Assert.True(cluster.AllSeeEachOther());
        foreach (var node in cluster.Nodes)
        {
            Assert.Equal(4, node.Events.OfType<MembershipEffect.NodeUp>().Count());
            Assert.Empty(node.Events.OfType<MembershipEffect.SeedsContacted>().Last().Unanswered);
            Assert.DoesNotContain(node.Events, effect =>
                effect is not (MembershipEffect.NodeUp or MembershipEffect.SeedsContacted or MembershipEffect.IdentityConfirmed)
            );
        }
    }

    [Fact]
    public void A_killed_node_is_suspect_then_down_then_removed()
    {
        var (cluster, nodes) = StartCluster(3);

        cluster.Kill(nodes[2]);
        cluster.Events.RunUntil(() => nodes[0].MembersIn(MemberState.Suspect).Any(), TimeSpan.FromSeconds(5), "c is suspected");
        cluster.Events.RunUntil(() => nodes[0].MembersIn(MemberState.Down).Any(), TimeSpan.FromSeconds(4.1), "c is down");
        cluster.Run(TimeSpan.FromMinutes(20) + Second);
        Assert.Equal(["c:1"], nodes[0].MembersIn(MemberState.Removed));

        foreach (var node in cluster.Nodes)
        {
            Assert.Collection(
                node.Events,
                effect => Assert.IsType<MembershipEffect.NodeSuspected>(effect),
                effect => Assert.IsType<MembershipEffect.NodeDown>(effect),
                effect => Assert.Equal(LeaveReason.NodeDown, Assert.IsType<MembershipEffect.NodeRemoved>(effect).Reason)
            );
        }
    }

    [Theory]
    [InlineData(101UL)]
    [InlineData(100UL)]
    [InlineData(40UL)]
    public void Restarted_node_supersedes_its_earlier_incarnation_regardless_of_its_clock(ulong counter)
    {
        var (cluster, nodes) = StartCluster(3);
        var former = nodes[2].Core.Self.Node;

        cluster.Kill(nodes[2]);
        var restarted = cluster.Start("c:1", counter, "a:1");
        cluster.Run(TimeSpan.FromSeconds(1.5));

        Assert.True(cluster.AllSeeEachOther());
        Assert.True(restarted.Core.Self.Node.Supersedes(former));
        Assert.Empty(restarted.Events.OfType<MembershipEffect.IncarnationRaised>());
        foreach (var node in nodes[..2])
        {
            var removed = Assert.Single(node.Events.OfType<MembershipEffect.NodeRemoved>());
            Assert.Equal(new MembershipEffect.NodeRemoved(former, LeaveReason.NodeDown), removed);
            Assert.Equal(restarted.Core.Self.Node, node.Core.Members.Single(view => view.Node.Address == "c:1").Node);
        }
    }

    [Fact]
    public void Restarted_seed_without_other_seeds_is_rediscovered_by_its_peers()
    {
        var (cluster, nodes) = StartCluster(3);

        cluster.Kill(nodes[0]);
        var restarted = cluster.Start("a:1", counter: 7, "a:1");
        cluster.Run(TimeSpan.FromSeconds(3));

        Assert.True(cluster.AllSeeEachOther());
        Assert.True(restarted.Core.Self.Node.Incarnation.Counter > 100);
    }

    [Fact]
    public void Graceful_shutdown_removes_the_node_immediately_as_NodeLeft()
    {
        var (cluster, nodes) = StartCluster(3);
        var left = nodes[2].Core.Self.Node;

        cluster.Leave(nodes[2]);
        cluster.Run(TimeSpan.FromMilliseconds(50));

        Assert.Equal([new MembershipEffect.NodeRemoved(left, LeaveReason.NodeLeft)], nodes[0].Events);
        Assert.Equal([new MembershipEffect.NodeRemoved(left, LeaveReason.NodeLeft)], nodes[1].Events);
        cluster.Start("c:1", counter: 50, "a:1");
        cluster.Run(2 * Second);
        Assert.True(cluster.AllSeeEachOther());
    }

    [Fact]
    public void Late_messages_never_restore_a_removed_incarnation()
    {
        var (cluster, nodes) = StartCluster(3);
        var old = nodes[2].Core.Self;
        cluster.Kill(nodes[2]);
        cluster.Run(TimeSpan.FromMinutes(21));
        cluster.ClearEvents();

        for (var i = 0; i < 60; i++)
        {
            nodes[0].Feed(new MembershipInput.MessageReceived("c:1", new MembershipMessage.Announcement(old, [])));
            nodes[0].Feed(new MembershipInput.MessageReceived("c:1", CoreDriver.Hello(old.Node)));
            nodes[1]
                .Feed(new MembershipInput.MessageReceived("a:1", CoreDriver.Welcome(nodes[0].Core.Self.Node, knownCounter: 0, old.Node)));
            cluster.Run(Second);
        }

        Assert.Empty(nodes[0].Events);
        Assert.DoesNotContain(nodes[1].Events, effect => effect is not MembershipEffect.ReportViolation);
        Assert.Equal(["c:1"], nodes[0].MembersIn(MemberState.Removed));
    }

    [Fact]
    public void One_of_two_processes_at_the_same_address_stops_with_AddressTaken()
    {
        var (cluster, nodes) = StartCluster(3);

        var second = cluster.Start("c:1", counter: 100, "a:1", "b:1");
        cluster.Run(TimeSpan.FromMinutes(1));

        var causes = new[] { nodes[2].StopCause, second.StopCause }.Where(cause => cause is not null).ToArray();
        Assert.NotEmpty(causes);
        Assert.All(causes, cause => Assert.Equal(new StopCause.AddressTaken("c:1"), cause));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(60)]
    [InlineData(7_200)]
    public void Only_the_younger_of_two_seeds_with_mismatched_settings_stops(int secondsBetween)
    {
        var cluster = new VirtualCluster();
        var first = cluster.Start("b:1", counter: 100, "a:1", "b:1");
        cluster.Run(TimeSpan.FromSeconds(secondsBetween));
        cluster.Configure = options => options with { ShardCount = 16 };
        var second = cluster.Start("a:1", counter: 101, "a:1", "b:1");
        cluster.Run(TimeSpan.FromSeconds(30));

        Assert.Equal(new StopCause.SettingDiffers("shard count", "8", "16", "b:1"), second.StopCause);
        Assert.Null(first.StopCause);
    }

    [Fact]
    public void Joiner_with_another_cluster_name_stops_without_affecting_the_running_nodes()
    {
        var (cluster, nodes) = StartCluster(2);
        cluster.Configure = options => options with { ClusterName = "other" };

        var joiner = cluster.Start("c:1", counter: 100, "a:1", "b:1");
        cluster.Run(TimeSpan.FromSeconds(10));

        var cause = Assert.IsType<StopCause.SettingDiffers>(joiner.StopCause);
        Assert.Equal(("cluster name", "test", "other"), (cause.Setting, cause.Expected, cause.Actual));
        Assert.All(nodes, node =>
            Assert.Equal(
                MembershipViolationKind.OtherClusterName,
                Assert.IsType<MembershipEffect.ReportViolation>(Assert.Single(node.Events)).Violation.Kind
            )
        );
    }

    [Fact]
    public void New_epoch_reaches_current_peers_immediately_and_later_joiners_in_the_handshake()
    {
        var (cluster, nodes) = StartCluster(2);
        var epoch = new ShardEpoch(Shard: 3, Epoch: 1, CompleteAt: 77);

        nodes[0].Feed(new MembershipInput.ShardEpochCompleted(epoch));
        cluster.Run(TimeSpan.FromMilliseconds(20));
        var joiner = cluster.Start("c:1", counter: 100, "b:1");
        cluster.Run(Second);

        Assert.Equal([new MembershipEffect.EpochRaised(nodes[0].Core.Self.Node, epoch)], nodes[1].Events.Take(1));
        var record = joiner.Events.OfType<MembershipEffect.NodeUp>().Single(up => up.Node.Node.Address == "a:1").Node;
        Assert.Equal([epoch], record.Epochs.ToArray());
    }

    [Theory]
    [InlineData(3)]
    [InlineData(12)]
    public void Idle_cluster_sends_one_ping_and_one_ack_per_node_and_period_at_any_size(int count)
    {
        var (cluster, _) = StartCluster(count);
        var before = cluster.Delivered;

        cluster.Run(TimeSpan.FromSeconds(100));

        Assert.InRange(cluster.Delivered - before, count * 2 * 99, count * 2 * 101);
    }

    [Fact]
    public void Seeds_that_start_half_a_second_apart_stop_exchanging_hellos()
    {
        var cluster = new VirtualCluster();
        string[] all = ["a:1", "b:1", "c:1"];
        foreach (var address in all)
        {
            cluster.Start(address, counter: 100, all);
            cluster.Run(TimeSpan.FromMilliseconds(500));
        }

        cluster.Run(5 * Second);
        Assert.True(cluster.AllSeeEachOther());
        var before = cluster.Delivered;

        cluster.Run(TimeSpan.FromSeconds(100));

        Assert.InRange(cluster.Delivered - before, 3 * 2 * 99, 3 * 2 * 101);
    }

    internal static (VirtualCluster Cluster, VirtualNode[] Nodes) StartCluster(int count)
    {
        var cluster = new VirtualCluster();
        var nodes = Enumerable
            .Range(0, count)
            .Select(i => cluster.Start($"{(char)('a' + (i % 26))}{(i < 26 ? "" : i / 26)}:1", counter: 100, "a:1"))
            .ToArray();
        cluster.Run(3 * Second);
        Assert.True(cluster.AllSeeEachOther());
        cluster.ClearEvents();
        return (cluster, nodes);
    }
}
