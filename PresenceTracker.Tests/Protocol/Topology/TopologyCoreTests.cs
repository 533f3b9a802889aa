using static PresenceTracker.Tests.Protocol.Topology.TopologyDriver;

namespace PresenceTracker.Tests.Protocol.Topology;

/// <summary>
/// Tests when a node switches between the full mesh and the overlay. "The limit" is <see cref="TopologyOptions.FullMeshLimit"/>. In the
/// full mesh a node sends changes to all peers, and in the overlay only to a few neighbors, which forward them. A root hash summarizes how
/// much a node has replicated. The active view holds the neighbors, and the passive view their possible replacements.
/// </summary>
public sealed class TopologyCoreTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Node_stays_out_of_the_overlay_below_80_percent_of_the_limit()
    {
        var node = new TopologyDriver(limit: 4);
        node.AddMembers(1, 2);
        node.Advance(60 * Second);
        Assert.Empty(node.Take<TopologyEffect>());

        node.ReceiveNeighborRequest(1);

        var sent = Assert.Single(node.Take<TopologyEffect.SendOverlay>());
        Assert.Equal((Node(1), new OverlayMessage.NeighborReply(1, IsGranted: false)), (sent.To, sent.Message));
    }

    /// <summary>Other nodes may have seen a larger cluster, and still send only to their neighbors.</summary>
    [Fact]
    public void Node_joins_the_overlay_but_keeps_the_full_mesh_between_80_percent_and_the_limit()
    {
        var node = new TopologyDriver(limit: 5);
        node.AddMembers(1, 2, 3);
        Assert.IsType<OverlayMessage.Join>(Assert.Single(node.Take<TopologyEffect.SendOverlay>()).Message);
        node.ReceiveNeighborRequest(1);
        node.ReceiveNeighborRequest(2);
        node.Advance(120 * Second);
        Assert.Equal([Node(1), Node(2)], node.Core.Overlay.ActiveView.Order());
        Assert.Empty(node.Take<TopologyEffect.NeighborsChanged>());

        node.Receive(1, new BroadcastMessage.Gossip(new BroadcastId(Node(3), 1), 1, [7]));

        Assert.Equal(Node(3), Assert.Single(node.Take<TopologyEffect.Deliver>()).Origin);
    }

    [Fact]
    public void Node_switches_to_the_overlay_above_the_limit_after_the_settle_time()
    {
        var node = new TopologyDriver(limit: 4);
        node.AddMembers(1, 2, 3);
        var join = Assert.Single(node.Take<TopologyEffect.SendOverlay>());
        node.AddMembers(4);
        var token = Assert.IsType<OverlayMessage.Join>(join.Message).Token;
        node.Advance(0.5 * Second);

        node.Feed(new TopologyInput.OverlayReceived(join.To, new OverlayMessage.NeighborReply(token, IsGranted: true)));
        node.Advance(1.9 * Second);
        Assert.Empty(node.Take<TopologyEffect.NeighborsChanged>());
        node.Advance(0.1 * Second);

        Assert.Equal([join.To], node.TakeNeighbors()!);
        var other = join.To == Node(1) ? 2 : 1;
        node.ReceiveNeighborRequest(other);
        Assert.Equal(new[] { join.To, Node(other) }.Order(), node.TakeNeighbors()!);
    }

    [Fact]
    public void Suspect_neighbor_is_sent_no_payloads()
    {
        var node = InOverlay(limit: 3, others: 3, neighbors: [1, 2]);
        node.FeedMembership(new MembershipEffect.NodeSuspected(Node(1)));
        node.Feed(new TopologyInput.Publish([1]));
        Assert.Equal(Node(2), Assert.Single(node.Take<TopologyEffect.SendBroadcast>()).To);

        node.FeedMembership(new MembershipEffect.NodeTrusted(Node(1)));
        node.Feed(new TopologyInput.Publish([2]));
        Assert.Equal([Node(1), Node(2)], node.Take<TopologyEffect.SendBroadcast>().Select(sent => sent.To));
    }

    [Fact]
    public void Node_returns_to_the_full_mesh_below_80_percent_of_the_limit_and_forwards_broadcasts_for_a_minute()
    {
        var node = InOverlay(limit: 5, others: 5, neighbors: [1, 2]);
        node.Leave(5);
        Assert.Empty(node.Take<TopologyEffect.NeighborsChanged>());
        node.Leave(4);
        Assert.Empty(node.Take<TopologyEffect.NeighborsChanged>());

        node.Leave(3);

        Assert.Null(node.TakeNeighbors());
        node.Advance(59 * Second);
        node.Take<TopologyEffect>();
        node.Receive(1, new BroadcastMessage.Gossip(new BroadcastId(Node(1), 1), 1, [7]));
        var effects = node.Take<TopologyEffect>();
        Assert.Equal(
            (Node(1), Node(1)),
            Assert.Single(effects.OfType<TopologyEffect.Deliver>()) is var delivery ? (delivery.Origin, delivery.Via) : default
        );
        Assert.Equal(Node(2), Assert.Single(effects.OfType<TopologyEffect.SendBroadcast>()).To);

        node.Advance(2 * Second);

        Assert.Equal([Node(1), Node(2)], Disconnected(node).Order());
        Assert.Empty(node.Core.Overlay.ActiveView);
    }

    [Fact]
    public void Node_stays_in_the_overlay_if_the_cluster_grows_again_within_a_minute()
    {
        var node = InOverlay(limit: 5, others: 5, neighbors: [1, 2]);
        node.Leave(5);
        node.Leave(4);
        node.Leave(3);
        node.AddMembers(3, 4, 5);
        node.Take<TopologyEffect>();

        node.Advance(120 * Second);

        Assert.Subset(new HashSet<NodeId>(node.Core.Overlay.ActiveView), new HashSet<NodeId>([Node(1), Node(2)]));
    }

    [Fact]
    public void Node_without_neighbors_falls_back_to_the_full_mesh()
    {
        var node = InOverlay(limit: 4, others: 4, neighbors: [1]);

        node.Feed(new TopologyInput.PeerUnreachable(Node(1).Address));

        Assert.Null(node.TakeNeighbors());
    }

    [Fact]
    public void Unreachable_or_silent_contact_is_replaced_immediately()
    {
        var node = new TopologyDriver(limit: 5);
        node.AddMembers(1, 2, 3);
        for (var contact = 0; contact < 3; contact++)
        {
            var join = Assert.Single(node.Take<TopologyEffect.SendOverlay>());
            Assert.IsType<OverlayMessage.Join>(join.Message);
            node.Feed(new TopologyInput.PeerUnreachable(join.To.Address));
        }

        node.Take<TopologyEffect>();
        node.Advance(Second);
        Assert.Single(node.Take<TopologyEffect.SendOverlay>(), sent => sent.Message is OverlayMessage.Join);
    }

    [Fact]
    public void Non_members_are_ignored_and_never_contacted_even_if_a_neighbor_reports_them()
    {
        var node = InOverlay(limit: 4, others: 5, neighbors: [1]);

        node.ReceiveNeighborRequest(99);
        node.Receive(99, new BroadcastMessage.Gossip(new BroadcastId(Node(99), 1), 1, [7]));
        Assert.Equal(
            [(OverlayViolation.NotAMember, Node(99)), (OverlayViolation.NotAMember, Node(99))],
            node.Take<TopologyEffect>()
                .Select(effect => Assert.IsType<TopologyEffect.ReportOverlay>(effect))
                .Select(report => (report.Violation, report.From))
        );

        node.Receive(1, new OverlayMessage.Shuffle(Node(1), Token: 5, HopsLeft: 0, [Node(98), Node(99), Node(2)]));
        node.Receive(1, new OverlayMessage.ForwardJoin(Node(99), HopsLeft: 0));
        node.Advance(30 * Second);

        var sent = node.Take<TopologyEffect.SendOverlay>();
        Assert.Contains(sent, each => each.To == Node(2));
        Assert.DoesNotContain(sent, each => each.To == Node(98) || each.To == Node(99));
        Assert.DoesNotContain(node.Core.Overlay.PassiveView, known => known == Node(99) || known == Node(98));
    }

    [Fact]
    public void Down_node_is_removed_from_the_neighbors()
    {
        var node = InOverlay(limit: 4, others: 6, neighbors: [1, 2]);

        node.FeedMembership(new MembershipEffect.NodeDown(Node(1)));

        Assert.Equal([Node(2)], node.TakeNeighbors()!);
    }

    [Fact]
    public void Node_joins_through_a_member_that_has_returned_or_has_a_different_root_hash()
    {
        // With no more members than active view slots, the probability of a join is 1.
        var node = InOverlay(limit: 4, others: 5, neighbors: [1]);
        node.FeedMembership(new MembershipEffect.NodeDown(Node(4)));
        node.Advance(60 * Second);
        node.Take<TopologyEffect>();

        node.FeedMembership(new MembershipEffect.NodeReturned(new NodeRecord(Node(4), 2, [])));
        Assert.Contains(node.Take<TopologyEffect.SendOverlay>(), sent => sent.To == Node(4) && sent.Message is OverlayMessage.Join);

        node.FeedMembership(new MembershipEffect.StateHashDiffers(Node(3)));
        Assert.Contains(node.Take<TopologyEffect.SendOverlay>(), sent => sent.To == Node(3) && sent.Message is OverlayMessage.Join);
    }

    [Fact]
    public void Raising_the_incarnation_restarts_the_overlay_and_ignores_old_timers()
    {
        var node = InOverlay(limit: 4, others: 4, neighbors: [1, 2]);
        var next = Node(0, counter: 101);

        node.FeedMembership(new MembershipEffect.IncarnationRaised(Self, next));

        var effects = node.Take<TopologyEffect>();
        Assert.Equal(next, node.Core.Self);
        Assert.Null(Assert.Single(effects.OfType<TopologyEffect.NeighborsChanged>()).Neighbors);
        Assert.Single(effects.OfType<TopologyEffect.SendOverlay>(), sent => sent.Message is OverlayMessage.Join);
        node.ReceiveNeighborRequest(3);
        node.Advance(2 * Second);
        Assert.Equal([Node(3)], node.TakeNeighbors()!);
    }

    /// <summary>Creates a node in overlay mode with these neighbors, and clears its recorded effects.</summary>
    private static TopologyDriver InOverlay(int limit, int others, int[] neighbors)
    {
        var node = new TopologyDriver(limit);
        node.AddMembers([.. Enumerable.Range(1, others)]);
        foreach (var neighbor in neighbors)
        {
            node.ReceiveNeighborRequest(neighbor);
        }

        node.Advance(2 * Second);
        Assert.Equal(neighbors.Select(number => Node(number)), node.TakeNeighbors()!);
        return node;
    }

    private static IEnumerable<NodeId> Disconnected(TopologyDriver node) =>
        node.Take<TopologyEffect.SendOverlay>().Where(sent => sent.Message is OverlayMessage.Disconnect).Select(sent => sent.To).Distinct();
}
