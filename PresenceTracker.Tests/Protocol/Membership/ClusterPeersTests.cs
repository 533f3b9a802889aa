using static PresenceTracker.Tests.Protocol.Membership.VirtualCluster;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests membership inside an Akka.Cluster, which decides which nodes may be peers. Cluster events are simulated on virtual time. An
/// incarnation identifies one run of a process at an address. A violation is invalid input from a peer, which the node counts instead of
/// throwing.
/// </summary>
public sealed class ClusterPeersTests
{
    private static readonly TimeSpan InFlightDelay = TimeSpan.FromMilliseconds(50);

    private readonly VirtualCluster _cluster = new() { Configure = InAkkaCluster };
    private readonly Dictionary<VirtualNode, ClusterPeers> _peers = [];

    [Fact]
    public void Cluster_members_become_peers_only_after_the_first_snapshot()
    {
        var nodes = Start("a:1", "b:1", "c:1");
        _cluster.Run(Second);
        Assert.All(nodes, node => Assert.Empty(node.Core.Members));
        Assert.DoesNotContain(nodes[0].Events, effect => effect is MembershipEffect.SeedsContacted or MembershipEffect.IdentityConfirmed);

        SnapshotTo(nodes);

        _cluster.Events.RunUntil(_cluster.AllSeeEachOther, 2 * Second, "all nodes see each other");
        _cluster.Run(InFlightDelay);
        Assert.All(nodes, node => Assert.Single(node.Events.OfType<MembershipEffect.IdentityConfirmed>()));
    }

    [Fact]
    public void Only_member_of_a_cluster_confirms_its_identity_immediately()
    {
        var node = Start("a:1")[0];

        SnapshotTo([node]);

        Assert.Empty(Assert.Single(node.Events.OfType<MembershipEffect.SeedsContacted>()).Unanswered);
        Assert.Single(node.Events.OfType<MembershipEffect.IdentityConfirmed>());
    }

    [Fact]
    public void Hello_from_a_node_outside_the_cluster_is_rejected_as_a_violation()
    {
        var nodes = Started("a:1", "b:1");
        _cluster.Configure = options => options;
        var outsider = _cluster.Start("s:1", counter: 7, "a:1");

        _cluster.Run(5 * Second);

        Assert.All(nodes, node => Assert.DoesNotContain("s:1", node.MembersIn(MemberState.Up)));
        Assert.Empty(outsider.Core.Members);
        Assert.Contains(nodes[0].Events.OfType<MembershipEffect.ReportViolation>(), report =>
            report.Violation is { Kind: MembershipViolationKind.OutsideCluster, Address: "s:1" }
        );
    }

    [Fact]
    public void New_member_is_admitted_by_all_nodes_even_if_they_learn_of_it_at_different_times()
    {
        var nodes = Started("a:1", "b:1");
        var late = Start("c:1")[0];
        nodes.Add(late);
        SnapshotTo([late], nodes);
        _cluster.Run(Second);
        Change(nodes[0], new ClusterChange.Changed(Member(late)));
        _cluster.Run(2 * Second);
        Assert.DoesNotContain("c:1", nodes[1].MembersIn(MemberState.Up));

        Change(nodes[1], new ClusterChange.Changed(Member(late)));

        _cluster.Events.RunUntil(_cluster.AllSeeEachOther, 2 * Second, "all nodes see each other");
    }

    [Fact]
    public void Cluster_above_the_address_limit_is_reported_and_does_not_stop_the_node()
    {
        var node = Start("a:1")[0];

        Change(
            node,
            new ClusterChange.Snapshot([
                Member(node),
                .. Enumerable.Range(1, 1_200).Select(number => new ClusterMember($"n{number}:1", (uint)number)),
            ])
        );

        Assert.Null(node.StopCause);
        Assert.Contains(node.Events.OfType<MembershipEffect.ReportViolation>(), report =>
            report.Violation.Kind == MembershipViolationKind.TooManyAddresses
        );
    }

    [Theory]
    [InlineData(true, LeaveReason.NodeLeft)]
    [InlineData(false, LeaveReason.NodeDown)]
    public void Member_removed_from_the_cluster_is_removed_immediately_and_never_contacted_again(bool hasLeft, LeaveReason reason)
    {
        var nodes = Started("a:1", "b:1", "c:1");
        var gone = nodes[2];
        _cluster.Kill(gone);
        nodes.Remove(gone);

        nodes.ForEach(node => Change(node, new ClusterChange.Removed(Member(gone), hasLeft)));

        Assert.All(nodes, node =>
            Assert.Equal(
                reason,
                Assert.Single(node.Events.OfType<MembershipEffect.NodeRemoved>(), effect => effect.Node.Address == "c:1").Reason
            )
        );

        AssertNoHandshake("c:1");
    }

    [Fact]
    public void Node_stops_when_the_cluster_removes_it()
    {
        var nodes = Started("a:1", "b:1");

        Change(nodes[0], new ClusterChange.Removed(Member(nodes[0]), HasLeft: false));

        Assert.Equal(new StopCause.Expelled("a:1"), nodes[0].StopCause);
        Assert.Null(nodes[1].StopCause);
    }

    [Fact]
    public void Removal_of_an_earlier_incarnation_does_not_affect_the_current_one()
    {
        var nodes = Started("a:1", "b:1");
        var earlier = nodes[1];
        _cluster.Kill(earlier);
        var next = Start("b:1")[0];
        Change(nodes[0], new ClusterChange.Removed(Member(earlier), HasLeft: false));
        nodes = [nodes[0], next];
        nodes.ForEach(node => SnapshotTo([node], nodes));
        _cluster.Events.RunUntil(_cluster.AllSeeEachOther, 3 * Second, "the new incarnation is up");
        _cluster.Run(InFlightDelay);
        _cluster.ClearEvents();

        // Deliver a late duplicate of the removal.
        Change(nodes[0], new ClusterChange.Removed(Member(earlier), HasLeft: false));
        Change(next, new ClusterChange.Removed(Member(earlier), HasLeft: false));

        _cluster.Run(3 * Second);
        Assert.All(nodes, node => Assert.Empty(node.Events));
    }

    [Fact]
    public void Leaving_member_stays_up_until_its_graceful_shutdown_and_is_not_contacted_afterwards()
    {
        var nodes = Started("a:1", "b:1", "c:1");
        var leaver = nodes[2];
        nodes.ForEach(node => Change(node, new ClusterChange.Changed(Member(leaver) with { IsLeaving = true })));
        _cluster.Run(3 * Second);
        Assert.True(_cluster.AllSeeEachOther());

        _cluster.Leave(leaver);
        _cluster.Run(Second);

        Assert.All(nodes[..2], node =>
            Assert.Equal(LeaveReason.NodeLeft, Assert.Single(node.Events.OfType<MembershipEffect.NodeRemoved>()).Reason)
        );
        AssertNoHandshake("c:1");
    }

    [Fact]
    public void Tracker_detects_failures_and_recoveries_without_a_cluster_removal()
    {
        var nodes = Started("a:1", "b:1", "c:1");
        _cluster.ClearEvents();
        _cluster.Partition(nodes[0], nodes[2]);
        _cluster.Partition(nodes[1], nodes[2]);
        nodes[..2].ForEach(node => Change(node, new ClusterChange.Unreachable("c:1")));

        _cluster.Events.RunUntil(() => nodes[0].MembersIn(MemberState.Down).Contains("c:1"), 15 * Second, "c is down");
        Assert.Single(nodes[0].Events.OfType<MembershipEffect.NodeDown>());

        _cluster.Heal();
        _cluster.Events.RunUntil(_cluster.AllSeeEachOther, 5 * Second, "c has returned");
        Assert.Single(nodes[0].Events.OfType<MembershipEffect.NodeReturned>());
    }

    [Fact]
    public void Unreachable_cluster_member_is_reported_to_the_failure_detector()
    {
        var peers = new ClusterPeers("a:1");

        Assert.Equal([new MembershipInput.PeerUnreachable("c:1")], peers.Handle(new ClusterChange.Unreachable("c:1")).ToArray());
    }

    private static MembershipOptions InAkkaCluster(MembershipOptions options) =>
        options with
        {
            UsesAkkaCluster = true,
            AwaitsMoreSeeds = true,
        };

    private static ClusterMember Member(VirtualNode node) => new(node.Address, (uint)node.ProcessId);

    private List<VirtualNode> Start(params string[] addresses)
    {
        List<VirtualNode> nodes = [.. addresses.Select((address, index) => _cluster.Start(address, 10 + (ulong)(_peers.Count + index)))];
        nodes.ForEach(node => _peers.Add(node, new ClusterPeers(node.Address)));
        return nodes;
    }

    /// <summary>Starts nodes and waits until they all see each other as up.</summary>
    private List<VirtualNode> Started(params string[] addresses)
    {
        var nodes = Start(addresses);
        SnapshotTo(nodes);
        _cluster.Events.RunUntil(_cluster.AllSeeEachOther, 2 * Second, "all nodes see each other");
        _cluster.Run(5 * Second);
        return nodes;
    }

    /// <summary>Starts a listener at the address. It knows no cluster members, so it would report any handshake as a violation.</summary>
    private void AssertNoHandshake(string address)
    {
        var listener = _cluster.Start(address, counter: 1);
        _cluster.Run(30 * Second);
        Assert.Empty(listener.Events.OfType<MembershipEffect.ReportViolation>());
    }

    private void SnapshotTo(List<VirtualNode> nodes, List<VirtualNode>? members = null) =>
        nodes.ForEach(node => Change(node, new ClusterChange.Snapshot([.. (members ?? nodes).Select(Member)])));

    private void Change(VirtualNode node, ClusterChange change)
    {
        foreach (var input in _peers[node].Handle(change))
        {
            node.Feed(input);
        }
    }
}
