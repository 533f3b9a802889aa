using PresenceTracker.Diagnostics;
using PresenceTracker.Tests.Library.Wire;

namespace PresenceTracker.Tests.Library.Actors;

public sealed class MembershipLogTests() : VirtualTimeTest("akka.loglevel = WARNING")
{
    [Fact]
    public async Task A_node_that_goes_down_is_logged()
    {
        await Tracker.Ready;
        var peer = new NodeId("127.0.0.1:2", new Incarnation(1, 2));
        using var log = new WarningLog(Sys);

        Node.Tell(new MembershipEffect.NodeUp(new NodeRecord(peer, 0, [])));
        Node.Tell(new MembershipEffect.NodeDown(peer));

        await log.WaitForAsync("Node 127.0.0.1:2 is down: it is not responding, so its presences are hidden");
    }

    [Fact]
    public async Task A_pause_of_this_node_is_logged_with_its_duration()
    {
        await Tracker.Ready;
        using var log = new WarningLog(Sys);

        await AdvanceAsync(TimeSpan.FromSeconds(45));

        await log.ExpectNextAsync("This node was paused for about 45 s");
    }

    [Fact]
    public async Task A_differing_setting_is_logged_once_for_each_of_a_few_nodes()
    {
        const string Detail = "the cluster name is a\nb on that node, but c on this node";
        var nodes = new MembershipLog(Sys);
        using var log = new WarningLog(Sys);

        for (var attempt = 0; attempt < 200; attempt++)
            nodes.Write(new MembershipViolation(MembershipViolationKind.OtherClusterName, $"node:{attempt / 2}", Detail));
        nodes.Write(new MembershipEffect.NodeDown(new NodeId("last:1", new Incarnation(1, 1))));

        for (var node = 0; node < 20; node++)
            await log.ExpectNextAsync($@"Cannot form a cluster with node node:{node}: the cluster name is a\u000ab on that node");
        await log.ExpectNextAsync("Node last:1 is down");
    }

    /// <summary>In a rolling deployment, a new node contacts some members before they know that it has joined.</summary>
    [Fact]
    public async Task A_node_admitted_to_the_Akka_Cluster_within_30_seconds_causes_no_warning()
    {
        var nodes = new MembershipLog(Sys);
        using var log = new WarningLog(Sys);
        ReportBothOutsideCluster();

        // One long step would be logged as a pause.
        for (var second = 0; second < 29; second++)
            await AdvanceAsync(TimeSpan.FromSeconds(1));
        ReportBothOutsideCluster();
        nodes.OnAdmitted(["new:1"]);
        Clock.Advance(TimeSpan.FromSeconds(1));

        ReportBothOutsideCluster();

        await log.ExpectNextAsync("Node other:1 was rejected because it is not a member of this Akka.Cluster");

        void ReportBothOutsideCluster()
        {
            foreach (var address in new[] { "new:1", "other:1" })
            {
                nodes.Write(new MembershipViolation(MembershipViolationKind.OutsideCluster, address, ""));
            }
        }
    }
}
