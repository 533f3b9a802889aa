namespace PresenceTracker.Tests.Protocol.Reporting;

/// <summary>
/// A node reports a change, and ends before any other node has received that change. Reports go to one receiver, such as a webhook. A reset
/// makes the receiver discard its earlier state, after which all current presences are reported again.
/// </summary>
public sealed class UnreplicatedReportTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void User_goes_offline_if_the_node_ends_before_replicating_the_join(bool crashes)
    {
        var cluster = new ReportingScenario(nodes: 3);
        cluster.Join(1, "bob");
        cluster.Isolate(0);
        cluster.Join(0, "ann");
        var ghost = cluster.OnlineAtReceiver.First(name => name.EndsWith("/ann", StringComparison.Ordinal));

        if (crashes)
            cluster[0].End("crash");
        else
            cluster[0].Tell(Part.Coordinator, new MembershipInput.LeaveRequested());
        cluster.Heal(0);
        cluster.Pass(seconds: 1);

        Assert.False(cluster.IsReportedByUnknownNode(ghost));
        cluster.AssertConverges("bob");
        Assert.Equal(1, cluster.Resets);
    }

    [Fact]
    public void User_goes_offline_if_replication_skips_a_visit_that_ends_during_a_graceful_stop()
    {
        var cluster = new ReportingScenario(nodes: 2);
        cluster.Isolate(0);
        cluster.Join(0, "ann");
        cluster.Stop(0, takes: TimeSpan.FromSeconds(2));
        cluster.Leave(0, "ann");
        Assert.NotEmpty(cluster.OnlineAtReceiver);

        cluster.Heal(0);

        cluster.AssertConverges();
    }

    /// <summary>The replacement of the first node never lists the presences that outlive that node for their leave grace.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Quick_rolling_restart_sends_no_reset_for_a_user_who_is_unknown_to_the_new_node(bool closesOtherTab)
    {
        var cluster = new ReportingScenario(nodes: 3);
        cluster.Join(0, "ann", leaveGrace: TimeSpan.FromSeconds(5));
        if (closesOtherTab)
        {
            cluster.Join(2, "ann");
            cluster.Leave(2, "ann");
        }

        for (var slot = 0; slot < 3; slot++)
            cluster.Replace(slot);

        cluster.AssertConverges();
        Assert.Equal(0, cluster.Resets);
    }

    [Fact]
    public void Reports_of_a_node_that_never_reached_the_cluster_stay_wrong_only_until_the_next_reset()
    {
        var cluster = WithIsolatedNode();

        cluster[2].End("crash");
        cluster.Pass(seconds: 60);

        Assert.Contains("room:0/ann", cluster.OnlineAtReceiver);
        Assert.True(cluster.IsReportedByUnknownNode("room:0/ann"));
        cluster[0].End("crash");
        cluster.AssertConverges("bob");
    }

    [Fact]
    public void Reports_of_an_isolated_node_are_corrected_if_it_completes_one_handshake_before_it_crashes()
    {
        var cluster = WithIsolatedNode();
        cluster.Heal(2);
        for (var waited = 0; waited < 30_000 && !cluster[0].Directory.Knows(cluster[2].Address); waited++)
            cluster.Pass(seconds: 0.001);

        cluster[2].End("crash");

        Assert.False(cluster.IsReportedByUnknownNode("room:0/ann"));
        cluster.AssertConverges("bob");
    }

    private static ReportingScenario WithIsolatedNode()
    {
        var cluster = new ReportingScenario(nodes: 3, running: 2);
        cluster.Join(1, "bob");
        cluster.Isolate(2);
        cluster.Start(2);
        cluster.Join(2, "ann");
        return cluster;
    }
}
