using static PresenceTracker.Tests.Protocol.Overlay.OverlayDriver;

namespace PresenceTracker.Tests.Protocol.Overlay;

/// <summary>
/// Tests how the overlay (HyParView) adds and removes neighbors. The active view holds a node's neighbors, and the passive view holds
/// possible replacements, which nodes exchange in periodic shuffles. KeepLink checks that both ends agree on a link, and a contact is the
/// node through which another joins.
/// </summary>
public sealed class NeighborTests
{
    private static readonly NodeId Ann = Node("ann");
    private static readonly NodeId Bob = Node("bob");
    private static readonly OverlayMessage Disconnect = new OverlayMessage.Disconnect();
    private static readonly OverlayMessage KeepLink = new OverlayMessage.KeepLink();
    private static readonly OverlayEffect ContactWanted = new OverlayEffect.ContactWanted();

    private readonly OverlayDriver _node = new();

    [Fact]
    public void Node_that_rejects_a_request_does_not_become_a_neighbor()
    {
        var request = RequestLinkToAnn();
        Assert.Equal(NeighborPriority.Low, request.Priority);
        Assert.DoesNotContain(Ann, _node.Core.ActiveView);

        Assert.Empty(_node.Receive(Ann, Rejected(request.Token)));

        Assert.Equal([Bob], _node.Core.ActiveView);
        Assert.Contains(Ann, _node.Core.PassiveView);
    }

    [Fact]
    public void Rejected_request_is_retried_only_in_the_next_shuffle_period()
    {
        _node.Receive(Ann, Rejected(RequestLinkToAnn().Token));

        Assert.Empty(_node.Receive(Bob, KeepLink));
        RequestTo(Ann, ShuffleWithBob());
    }

    [Fact]
    public void Full_active_view_accepts_only_a_high_priority_request_and_drops_a_neighbor_for_it()
    {
        var neighbors = _node.ConnectNeighbors();

        Assert.Equal([Sent(Ann, Rejected(1))], _node.Receive(Ann, new OverlayMessage.NeighborRequest(1, NeighborPriority.Low)));
        Assert.Equal(neighbors, _node.Core.ActiveView);

        var effects = _node.Receive(Ann, new OverlayMessage.NeighborRequest(2, NeighborPriority.High));
        var dropped = Assert.Single(neighbors.Except(_node.Core.ActiveView));
        Assert.Equal(
            [Sent(Ann, Granted(2)), Sent(dropped, Disconnect), new OverlayEffect.NeighborDown(dropped), new OverlayEffect.NeighborUp(Ann)],
            effects
        );
        Assert.Contains(dropped, _node.Core.PassiveView);
    }

    [Fact]
    public void Rejected_requesters_join_the_passive_view_and_trigger_at_most_one_link_check_per_second()
    {
        var neighbors = _node.ConnectNeighbors();
        var request = new OverlayMessage.NeighborRequest(1, NeighborPriority.Low);
        _node.Now += TimeSpan.FromSeconds(1);

        Assert.Equal([Sent(Ann, Rejected(1)), .. neighbors.Select(neighbor => Sent(neighbor, KeepLink))], _node.Receive(Ann, request));
        _node.Now += TimeSpan.FromSeconds(0.9);
        Assert.Equal([Sent(Bob, Rejected(1))], _node.Receive(Bob, request));
        Assert.Equal([Ann, Bob], _node.Core.PassiveView);

        var effects = _node.Feed(new OverlayInput.PeerLost(neighbors[0]));
        Assert.Equal(new OverlayEffect.NeighborDown(neighbors[0]), effects[0]);
        Assert.Contains(OnlyMessage(effects[1..]).To, new[] { Ann, Bob });
    }

    [Fact]
    public void Node_without_neighbors_retries_a_rejected_request_with_high_priority()
    {
        var low = RequestLinkToAnn();
        Assert.Equal([new OverlayEffect.NeighborDown(Bob)], _node.Feed(new OverlayInput.PeerLost(Bob)));

        Assert.Equal(NeighborPriority.High, RequestTo(Ann, _node.Receive(Ann, Rejected(low.Token))).Priority);
    }

    [Fact]
    public void One_request_is_sent_in_parallel_for_each_free_slot()
    {
        _node.ConnectNeighbors(3);

        var asked = _node.ReceiveShuffle(Node("n0"), Ann, Bob, Node("cid")).ConvertAll(effect => OnlyMessage([effect]));

        Assert.All(asked, send => Assert.Equal(NeighborPriority.Low, Assert.IsType<OverlayMessage.NeighborRequest>(send.Message).Priority));
        Assert.Equal((2, 2), (asked.Count, asked.DistinctBy(send => send.To).Count()));
    }

    [Fact]
    public void The_late_timer_of_an_older_request_does_not_end_a_newer_one()
    {
        var first = RequestLinkToAnn();
        _node.Receive(Ann, Rejected(first.Token));
        var second = RequestTo(Ann, ShuffleWithBob());

        Assert.Empty(TimeOutRequestToAnn(first));
        Assert.Equal([new OverlayEffect.NeighborUp(Ann), ContactWanted], _node.Receive(Ann, Granted(second.Token)));
        Assert.Empty(TimeOutRequestToAnn(second));
        Assert.Equal([Bob, Ann], _node.Core.ActiveView);
    }

    [Fact]
    public void Request_timeout_disconnects_the_candidate_and_removes_it_from_the_passive_view()
    {
        var request = RequestLinkToAnn();

        Assert.Equal([Sent(Ann, Disconnect), ContactWanted], TimeOutRequestToAnn(request));
        Assert.DoesNotContain(Ann, _node.Core.PassiveView);

        // A late acceptance would leave a one-sided link, so the node disconnects again.
        Assert.Equal([Violation(OverlayViolation.UnawaitedReply, Ann), Sent(Ann, Disconnect)], _node.Receive(Ann, Granted(request.Token)));
        Assert.Equal([Bob], _node.Core.ActiveView);
    }

    [Fact]
    public void Crossing_requests_create_one_link_even_if_one_is_rejected()
    {
        var request = RequestLinkToAnn();
        _node.Connect(Ann);

        Assert.Empty(_node.Receive(Ann, Rejected(request.Token)));
        Assert.Equal([Bob, Ann], _node.Core.ActiveView);
    }

    [Fact]
    public void Accepted_request_is_disconnected_if_the_free_slot_was_filled_meanwhile()
    {
        var request = RequestLinkToAnn();
        _node.ConnectNeighbors(4);

        Assert.Equal([Sent(Ann, Disconnect)], _node.Receive(Ann, Granted(request.Token)));
        Assert.DoesNotContain(Ann, _node.Core.ActiveView);
    }

    [Fact]
    public void KeepLink_from_a_node_that_is_not_a_neighbor_is_answered_with_Disconnect() =>
        Assert.Equal([Sent(Ann, Disconnect)], _node.Receive(Ann, KeepLink));

    [Fact]
    public void KeepLink_from_a_node_with_a_pending_request_is_not_answered_with_Disconnect()
    {
        var request = RequestLinkToAnn();

        Assert.Empty(_node.Receive(Ann, KeepLink));
        Assert.Equal(new OverlayEffect.NeighborUp(Ann), _node.Receive(Ann, Granted(request.Token))[0]);
    }

    [Fact]
    public void Losing_most_neighbors_sends_KeepLink_to_the_whole_passive_view_once()
    {
        var neighbors = _node.ConnectNeighbors();
        _node.ReceiveShuffle(neighbors[0], Ann, Bob, Node("cid"), Node("dan"));
        Lose(0);
        Lose(1);

        var keepLinks = Lose(2)[..^1];
        Assert.Equal(4, keepLinks.Count);
        Assert.Equal(_node.Core.PassiveView.Select(node => Sent(node, KeepLink)), keepLinks);
        Assert.Single(Lose(3));

        // Returns the effects after NeighborDown. The last one must be a request for a replacement.
        List<OverlayEffect> Lose(int neighbor)
        {
            var effects = _node.Feed(new OverlayInput.PeerLost(neighbors[neighbor]));
            Assert.Equal(new OverlayEffect.NeighborDown(neighbors[neighbor]), effects[0]);
            Assert.IsType<OverlayMessage.NeighborRequest>(OnlyMessage(effects[^1..]).Message);
            return effects[1..];
        }
    }

    [Fact]
    public void KeepLink_from_an_unknown_node_triggers_a_check_of_all_links()
    {
        var neighbors = _node.ConnectNeighbors();
        _node.Now += TimeSpan.FromSeconds(1);

        Assert.Equal([Sent(Ann, Disconnect), .. neighbors.Select(neighbor => Sent(neighbor, KeepLink))], _node.Receive(Ann, KeepLink));
    }

    [Fact]
    public void Failed_neighbor_is_replaced_from_the_passive_view_and_a_disconnected_one_moves_into_it()
    {
        var neighbors = _node.ConnectNeighbors();
        Assert.Empty(_node.ReceiveShuffle(neighbors[0], Ann));

        var effects = _node.Feed(new OverlayInput.PeerLost(neighbors[0]));
        Assert.Equal(new OverlayEffect.NeighborDown(neighbors[0]), effects[0]);
        Assert.Equal([new OverlayEffect.NeighborUp(Ann)], _node.Receive(Ann, Granted(RequestTo(Ann, effects[1..]).Token)));
        Assert.DoesNotContain(neighbors[0], _node.Core.PassiveView);

        Assert.Equal([new OverlayEffect.NeighborDown(neighbors[1])], _node.Receive(neighbors[1], Disconnect));
        Assert.Equal([neighbors[1]], _node.Core.PassiveView);
    }

    [Fact]
    public void Node_that_leaves_the_overlay_disconnects_rejects_all_requests_and_can_restart()
    {
        var neighbors = _node.ConnectNeighbors(2);
        Assert.Equal(
            neighbors.SelectMany(neighbor => new[] { Sent(neighbor, Disconnect), new OverlayEffect.NeighborDown(neighbor) }),
            _node.Feed(new OverlayInput.Left())
        );

        Assert.Equal([Sent(Ann, Rejected(3))], _node.Receive(Ann, new OverlayMessage.Join(3)));
        Assert.Equal([Sent(Ann, Rejected(4))], _node.Receive(Ann, new OverlayMessage.NeighborRequest(4, NeighborPriority.High)));
        Assert.Equal([Sent(neighbors[0], Disconnect)], _node.Receive(neighbors[0], KeepLink));
        Assert.Empty(_node.FireShuffle());

        var former = _node.NextShuffle;
        _node.Feed(new OverlayInput.Started());
        Assert.NotEqual(former, _node.NextShuffle);
    }

    [Fact]
    public void Contact_that_rejects_a_join_is_not_retried()
    {
        Assert.Empty(_node.Receive(Ann, Rejected(_node.Join(Ann).Token)));

        Assert.Equal([ContactWanted], _node.FireShuffle());
    }

    [Fact]
    public void Node_with_free_slots_and_an_empty_passive_view_requests_a_contact_once_per_period()
    {
        _node.Connect(Bob);
        Assert.Equal([ContactWanted], ShuffleWithBob());
        Assert.Empty(_node.Receive(Bob, KeepLink));

        Assert.Empty(_node.Feed(new OverlayInput.JoinVia(Bob)));
        _node.Join(Ann);
    }

    [Fact]
    public void Unreachable_contact_is_replaced_immediately_up_to_a_limit_per_period()
    {
        var node = new OverlayDriver(new OverlayOptions { PassiveMax = 10 });
        for (var contact = 1; contact <= 10; contact++)
        {
            var dead = Node($"dead{contact}");
            node.Join(dead);
            Assert.Equal(contact < 10 ? [ContactWanted] : [], node.Feed(new OverlayInput.PeerUnreachable(dead.Address)));
        }

        Assert.Equal([ContactWanted], node.FireShuffle());
    }

    /// <summary>Connects Bob, whose shuffle reports Ann. Returns the neighbor request that the node then sends to Ann.</summary>
    private OverlayMessage.NeighborRequest RequestLinkToAnn()
    {
        _node.Connect(Bob);
        return RequestTo(Ann, _node.ReceiveShuffle(Bob, Ann));
    }

    private List<OverlayEffect> TimeOutRequestToAnn(OverlayMessage.NeighborRequest request) =>
        _node.Feed(new OverlayInput.TimerFired(new OverlayTimer.RequestOverdue(Ann, request.Token)));

    /// <returns>The effects of the new period, other than the KeepLink and the Shuffle to Bob.</returns>
    private List<OverlayEffect> ShuffleWithBob()
    {
        var effects = _node.FireShuffle();
        Assert.Equal(Sent(Bob, KeepLink), effects[0]);
        Assert.IsType<OverlayMessage.Shuffle>(OnlyMessage(effects[1..2]).Message);
        return effects[2..];
    }
}
