namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>Nodes that share one server for all their traffic, and notice its loss after three seconds, as with Redis.</summary>
public sealed class LinkOutageTests
{
    private static readonly TimeSpan Second = VirtualCluster.Second;

    public static TheoryData<ulong> Seeds => [1, 2, 3, 4, 5];

    public static TheoryData<ulong> ManySeeds => [.. Enumerable.Range(1, 20).Select(seed => (ulong)seed)];

    public static IEnumerable<object[]> SeedsAndOutageSeconds =>
        from seed in Enumerable.Range(1, 10)
        from seconds in new[] { 12, 25 }
        select new object[] { (ulong)seed, seconds };

    [Theory]
    [MemberData(nameof(Seeds))]
    public void No_node_is_marked_down_in_an_outage_of_20_seconds_although_nodes_reconnect_8_seconds_apart(ulong seed)
    {
        var cluster = Start(seed);
        Lose(cluster, cluster.Nodes);
        cluster.Run(17 * Second);

        var late = cluster.Nodes[0];
        cluster.Heal();
        cluster.Isolate(late);
        cluster.Nodes.Skip(1).ToList().ForEach(node => node.Feed(new MembershipInput.LinkChanged(IsUp: true)));
        cluster.Run(8 * Second);
        cluster.Heal();
        late.Feed(new MembershipInput.LinkChanged(IsUp: true));
        cluster.Run(60 * Second);

        Assert.Empty(cluster.Nodes.SelectMany(node => node.Events).OfType<MembershipEffect.NodeDown>());
        Assert.True(cluster.AllSeeEachOther());
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_node_that_is_cut_off_keeps_the_others_for_30_seconds_and_then_is_in_a_partition_that_heals(ulong seed)
    {
        var cluster = Start(seed);
        var cut = cluster.Nodes[0];
        Lose(cluster, [cut]);

        cluster.Run(29 * Second);
        Assert.Empty(cut.MembersIn(MemberState.Down));
        Assert.All(cluster.Nodes.Skip(1), node => Assert.Equal([cut.Address], node.MembersIn(MemberState.Down)));
        cluster.Run(30 * Second);
        Assert.Equal(2, cut.MembersIn(MemberState.Down).Count());

        cluster.Heal();
        cut.Feed(new MembershipInput.LinkChanged(IsUp: true));
        cluster.Run(5 * Second);
        Assert.True(cluster.AllSeeEachOther());
    }

    [Theory]
    [MemberData(nameof(SeedsAndOutageSeconds))]
    public void A_node_that_returns_learns_within_3_seconds_of_a_failure_that_the_others_detected(ulong seed, int seconds)
    {
        var cluster = Start(seed);
        var (dead, cut, witness) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        cluster.Kill(dead);
        Lose(cluster, [cut]);
        cluster.Run((seconds - 3) * Second);

        cluster.Heal();
        Reconnect(cut, witness);
        cluster.Run(3 * Second);

        Assert.Equal([dead.Address], witness.MembersIn(MemberState.Down));
        Assert.Equal([dead.Address], cut.Events.OfType<MembershipEffect.NodeDown>().Select(down => down.Node.Address));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_node_that_returns_from_a_partition_does_not_make_the_others_mark_each_other_down_after_their_outage(ulong seed)
    {
        var cluster = Start(seed);
        var others = cluster.Nodes[1..];
        Lose(cluster, [cluster.Nodes[0]]);
        cluster.Run(90 * Second);
        Lose(cluster, others);
        cluster.Run(5 * Second);

        cluster.Heal();
        cluster.Nodes.ForEach(node => node.Feed(new MembershipInput.LinkChanged(IsUp: true)));
        cluster.Run(30 * Second);

        Assert.All(others.SelectMany(node => node.Events).OfType<MembershipEffect.NodeDown>(), down =>
            Assert.Equal(cluster.Nodes[0].Address, down.Node.Address)
        );
        Assert.True(cluster.AllSeeEachOther());
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_node_that_was_alone_with_the_previous_primary_does_not_make_the_others_mark_each_other_down(ulong seed)
    {
        var cluster = Start(seed);
        var (late, one, other) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        cluster.Isolate(late);
        cluster.Nodes[1..].ForEach(node => node.Feed(new MembershipInput.LinkChanged(IsUp: false)));
        cluster.Run(15 * Second);
        Reconnect(one, other);
        Reconnect(other, one);
        cluster.Run(3 * Second);
        Assert.Equal(2, late.MembersIn(MemberState.Down).Count());

        cluster.Heal();
        cluster.Run(30 * Second);

        Assert.Empty(one.Events.Concat(other.Events).OfType<MembershipEffect.NodeDown>());
        Assert.True(cluster.AllSeeEachOther());
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_node_that_dies_during_an_outage_of_all_nodes_is_down_within_18_seconds_of_its_end(ulong seed)
    {
        var cluster = Start(seed);
        var dead = cluster.Nodes[0];
        Lose(cluster, cluster.Nodes);
        cluster.Kill(dead);
        cluster.Run(10 * Second);

        cluster.Heal();
        cluster.Nodes.ForEach(node => node.Feed(new MembershipInput.LinkChanged(IsUp: true)));
        cluster.Run(18 * Second);

        Assert.All(cluster.Nodes, node => Assert.Equal([dead.Address], node.MembersIn(MemberState.Down)));
    }

    [Theory]
    [MemberData(nameof(ManySeeds))]
    public void A_node_that_dies_5_seconds_before_a_short_failover_is_down_within_15_seconds(ulong seed)
    {
        var cluster = Start(seed);
        var dead = cluster.Nodes[0];
        cluster.Kill(dead);
        cluster.Run(5.5 * Second);

        cluster.Nodes.ForEach(cluster.Isolate);
        cluster.Nodes.ForEach(node => node.Feed(new MembershipInput.LinkChanged(IsUp: false)));
        cluster.Run(2 * Second);
        cluster.Heal();
        Reconnect(cluster.Nodes[0], cluster.Nodes[1]);
        Reconnect(cluster.Nodes[1], cluster.Nodes[0]);
        cluster.Run(7.5 * Second);

        Assert.All(cluster.Nodes, node => Assert.Equal([dead.Address], node.MembersIn(MemberState.Down)));
    }

    [Theory]
    [MemberData(nameof(ManySeeds))]
    public void A_node_that_dies_while_another_is_cut_off_for_8_seconds_is_down_on_all_nodes_within_15_seconds(ulong seed)
    {
        var cluster = Start(seed);
        var (dead, cut, witness) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        cluster.Kill(dead);
        Lose(cluster, [cut]);
        cluster.Run(5 * Second);

        cluster.Heal();
        Reconnect(cut, witness);
        cluster.Run(7 * Second);

        Assert.All(cluster.Nodes, node => Assert.Equal([dead.Address], node.MembersIn(MemberState.Down)));
    }

    [Theory]
    [MemberData(nameof(ManySeeds))]
    public void A_node_that_loses_the_server_3_seconds_before_the_others_and_returns_3_seconds_after_them_is_not_marked_down(ulong seed)
    {
        var cluster = Start(seed);
        var (first, others) = (cluster.Nodes[0], cluster.Nodes[1..]);
        Lose(cluster, [first]);
        others.ForEach(cluster.Isolate);
        others.ForEach(node => node.Feed(new MembershipInput.LinkChanged(IsUp: false)));
        cluster.Run(15 * Second);

        cluster.Heal();
        cluster.Isolate(first);
        others.ForEach(node => node.Feed(new MembershipInput.LinkChanged(IsUp: true)));
        cluster.Run(3 * Second);
        cluster.Heal();
        first.Feed(new MembershipInput.LinkChanged(IsUp: true));
        cluster.Run(60 * Second);

        Assert.Empty(cluster.Nodes.SelectMany(node => node.Events).OfType<MembershipEffect.NodeDown>());
    }

    /// <summary>The replacement has a new address and has never met the dead node, so it cannot confirm a suspicion either.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_killed_node_is_down_within_15_seconds_although_no_other_node_can_confirm_it(ulong seed)
    {
        var cluster = Start(seed);
        var (dead, silent, observer) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        cluster.Kill(dead);
        cluster.Start("d:1", counter: 1, observer.Address);
        cluster.Isolate(silent);

        cluster.Run(15 * Second);

        Assert.Contains(dead.Address, observer.MembersIn(MemberState.Down));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_link_that_keeps_failing_does_not_keep_a_dead_node_listed(ulong seed)
    {
        var cluster = Start(seed);
        var dead = cluster.Nodes[0];
        cluster.Kill(dead);
        for (var loss = 0; loss < 20; loss++)
        {
            foreach (var isUp in new[] { false, true })
            {
                cluster.Nodes.ForEach(node => node.Feed(new MembershipInput.LinkChanged(isUp)));
                cluster.Run(2.1 * Second);
            }
        }

        Assert.All(cluster.Nodes, node => Assert.Equal([dead.Address], node.MembersIn(MemberState.Down)));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void No_node_is_marked_down_when_the_server_of_one_node_fails_and_then_that_of_the_others(ulong seed)
    {
        var cluster = Start(seed);
        foreach (var affected in new[] { cluster.Nodes[..1], cluster.Nodes[1..] })
        {
            Lose(cluster, affected);
            RunDegraded(cluster, cluster.Nodes.Except(affected), seconds: 20);
            cluster.Heal();
            affected.ForEach(node => node.Feed(new MembershipInput.LinkChanged(IsUp: true)));
            cluster.Run(5 * Second);
        }

        cluster.Run(60 * Second);
        Assert.Empty(cluster.Nodes.SelectMany(node => node.Events).OfType<MembershipEffect.NodeDown>());
        Assert.True(cluster.AllSeeEachOther());
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Another_server_that_keeps_failing_does_not_keep_a_dead_node_listed(ulong seed)
    {
        var cluster = Start(seed);
        var dead = cluster.Nodes[0];
        cluster.Kill(dead);

        RunDegraded(cluster, cluster.Nodes, seconds: 40);

        Assert.All(cluster.Nodes, node => Assert.Equal([dead.Address], node.MembersIn(MemberState.Down)));
    }

    [Fact]
    public void A_new_node_does_not_start_alone_while_its_link_is_down_or_still_looks_for_nodes()
    {
        var driver = CoreDriver.Started(CoreDriver.Options() with { AwaitsMoreSeeds = true });
        driver.Feed(new MembershipInput.LinkChanged(IsUp: false));
        Assert.Empty(driver.Advance(600 * Second).OfType<MembershipEffect.IdentityConfirmed>());
        driver.Feed(new MembershipInput.LinkChanged(IsUp: true));
        Assert.Empty(driver.Advance(600 * Second).OfType<MembershipEffect.IdentityConfirmed>());

        // The link goes silent just after the seed has announced itself.
        driver.Feed(new MembershipInput.SeedsChanged(["seed:1"]));
        Assert.Empty(driver.Advance(3 * Second).OfType<MembershipEffect.IdentityConfirmed>());
        driver.Feed(new MembershipInput.LinkChanged(IsUp: false));
        Assert.Empty(driver.Advance(600 * Second).OfType<MembershipEffect.IdentityConfirmed>());

        driver.Feed(new MembershipInput.LinkChanged(IsUp: true));
        Assert.Single(driver.Advance(5 * Second).OfType<MembershipEffect.IdentityConfirmed>());
    }

    private static VirtualCluster Start(ulong seed)
    {
        var cluster = new VirtualCluster(seed);
        foreach (var address in new[] { "a:1", "b:1", "c:1" })
            cluster.Start(address, counter: 1, "a:1");
        cluster.Nodes.ForEach(node => node.Feed(new MembershipInput.LinkChanged(IsUp: true)));
        cluster.Run(10 * Second);
        Assert.True(cluster.AllSeeEachOther());
        return cluster;
    }

    private static void Reconnect(VirtualNode node, VirtualNode announced)
    {
        node.Feed(new MembershipInput.LinkChanged(IsUp: true));
        node.Feed(new MembershipInput.SeedsChanged([announced.Address]));
    }

    private static void RunDegraded(VirtualCluster cluster, IEnumerable<VirtualNode> nodes, int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            foreach (var node in nodes)
                node.Feed(new MembershipInput.LinkDegraded());
            cluster.Run(Second);
        }
    }

    private static void Lose(VirtualCluster cluster, List<VirtualNode> nodes)
    {
        nodes.ForEach(cluster.Isolate);
        cluster.Run(3 * Second);
        nodes.ForEach(node => node.Feed(new MembershipInput.LinkChanged(IsUp: false)));
    }
}
