using PresenceTracker.Diagnostics;
using PresenceTracker.Tests.Wire;

namespace PresenceTracker.Tests.Actors;

public sealed class MembershipLogTests() : VirtualTimeTest("akka.loglevel = WARNING")
{
    [Fact]
    public async Task The_log_says_that_a_node_is_down()
    {
        await Tracker.Ready;
        var peer = new NodeId("127.0.0.1:2", new Incarnation(1, 2));
        using var log = new WarningLog(Sys);

        Node.Tell(new MembershipEffect.NodeUp(new NodeRecord(peer, 0, [])));
        Node.Tell(new MembershipEffect.NodeDown(peer));

        await log.SaidAsync("Node 127.0.0.1:2 is down: it is not responding, so its presences are hidden");
    }

    /// <summary>In a rolling deployment each new node speaks to some members before they have heard that it is one.</summary>
    [Fact]
    public async Task Whoever_is_let_into_the_Akka_Cluster_in_time_is_worth_no_warning()
    {
        var nodes = new MembershipLog(Sys);
        using var log = new WarningLog(Sys);
        Speak();
        Clock.Advance(TimeSpan.FromSeconds(29));
        Speak();
        nodes.OnAdmitted(["new:1"]);
        Clock.Advance(TimeSpan.FromSeconds(1));

        Speak();

        await log.SaidFirstAsync("Node other:1 was rejected because it is not a member of this Akka.Cluster");

        void Speak()
        {
            foreach (var address in new[] { "new:1", "other:1" })
            {
                nodes.Write(new MembershipViolation(MembershipViolationKind.OutsideCluster, address, ""));
            }
        }
    }
}
