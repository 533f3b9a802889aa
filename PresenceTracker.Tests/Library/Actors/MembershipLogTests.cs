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
