using static PresenceTracker.Tests.Protocol.Overlay.OverlayDriver;

namespace PresenceTracker.Tests.Protocol.Overlay;

/// <summary>
/// Tests the overlay's random walks for joins and shuffles, and its handling of invalid messages. The active view holds a node's neighbors,
/// and the passive view holds possible replacements, which nodes exchange in periodic shuffles. An incarnation identifies one run of a
/// process at an address.
/// </summary>
public sealed class WalkTests
{
    private static readonly NodeId Ann = Node("ann");
    private static readonly NodeId Bob = Node("bob");

    private readonly OverlayDriver _node = new();

    [Fact]
    public void Join_is_accepted_and_starts_one_walk_at_each_other_neighbor()
    {
        var neighbors = _node.ConnectNeighbors(3);

        Assert.Equal(
            [
                Sent(Ann, Granted(9)),
                new OverlayEffect.NeighborUp(Ann),
                .. neighbors.Select(neighbor => Sent(neighbor, new OverlayMessage.ForwardJoin(Ann, HopsLeft: 6))),
            ],
            _node.Receive(Ann, new OverlayMessage.Join(9))
        );
        Assert.Equal([Sent(Ann, Granted(10))], _node.Receive(Ann, new OverlayMessage.Join(10)));
    }

    [Fact]
    public void Walk_is_forwarded_to_another_neighbor_and_adds_the_joiner_to_the_passive_view_at_three_hops_left()
    {
        var neighbors = _node.ConnectNeighbors();

        var first = OnlyMessage(_node.Receive(neighbors[0], new OverlayMessage.ForwardJoin(Ann, HopsLeft: 4)));
        Assert.Empty(_node.Core.PassiveView);
        Assert.Contains(first.To, neighbors[1..]);
        Assert.Equal(new OverlayMessage.ForwardJoin(Ann, HopsLeft: 3), first.Message);

        Assert.Equal(new OverlayMessage.ForwardJoin(Ann, HopsLeft: 2), OnlyMessage(_node.Receive(neighbors[0], first.Message)).Message);
        Assert.Equal([Ann], _node.Core.PassiveView);
    }

    [Fact]
    public void Last_node_of_a_walk_requests_a_link_and_drops_a_neighbor_only_after_it_is_accepted()
    {
        var neighbors = _node.ConnectNeighbors();
        var request = RequestTo(Ann, _node.Receive(neighbors[0], new OverlayMessage.ForwardJoin(Ann, HopsLeft: 0)));
        Assert.Equal(neighbors, _node.Core.ActiveView);

        var effects = _node.Receive(Ann, Granted(request.Token));

        var dropped = Assert.Single(neighbors.Except(_node.Core.ActiveView));
        Assert.Equal(
            [Sent(dropped, new OverlayMessage.Disconnect()), new OverlayEffect.NeighborDown(dropped), new OverlayEffect.NeighborUp(Ann)],
            effects
        );
        Assert.Contains(Ann, _node.Core.ActiveView);
    }

    [Fact]
    public void Walk_ends_early_if_there_is_no_other_neighbor()
    {
        _node.Connect(Bob);

        RequestTo(Ann, _node.Receive(Bob, new OverlayMessage.ForwardJoin(Ann, HopsLeft: 6)));
    }

    [Fact]
    public void Walk_that_returns_to_its_origin_address_is_ignored()
    {
        _node.Connect(Bob);

        Assert.Empty(_node.Receive(Bob, new OverlayMessage.ForwardJoin(Self, HopsLeft: 0)));
        Assert.Empty(_node.Receive(Bob, new OverlayMessage.Shuffle(Self, Token: 1, HopsLeft: 0, [Ann])));
        Assert.Empty(_node.Receive(Bob, new OverlayMessage.Shuffle(Node("self", counter: 0), Token: 1, HopsLeft: 0, [Ann])));

        Assert.Empty(_node.Core.PassiveView);
    }

    [Fact]
    public void Shuffle_sends_active_and_passive_nodes_and_its_reply_fills_the_passive_view()
    {
        var neighbors = _node.ConnectNeighbors();
        NodeId[] passive = [.. Enumerable.Range(0, 7).Select(number => Node($"passive{number}"))];
        _node.ReceiveShuffle(neighbors[0], passive);

        var effects = _node.FireShuffle();

        Assert.Equal(neighbors.Select(neighbor => Sent(neighbor, new OverlayMessage.KeepLink())), effects[..^1]);
        var (to, message) = OnlyMessage(effects[^1..]);
        var shuffle = Assert.IsType<OverlayMessage.Shuffle>(message);
        Assert.Contains(to, neighbors);
        Assert.Equal(Self, shuffle.Origin);
        Assert.Equal(4, shuffle.Nodes.Intersect(passive).Count());
        Assert.InRange(shuffle.Nodes.Intersect(neighbors).Count(), 2, 3);
        Assert.DoesNotContain(to, shuffle.Nodes);

        Assert.Empty(_node.Receive(Ann, new OverlayMessage.ShuffleReply(shuffle.Token, [Bob, Self])));
        Assert.Equal([.. passive, Bob], _node.Core.PassiveView);
        Assert.Equal(
            [Violation(OverlayViolation.UnawaitedReply, Ann)],
            _node.Receive(Ann, new OverlayMessage.ShuffleReply(shuffle.Token, [Ann]))
        );
        Assert.DoesNotContain(Ann, _node.Core.PassiveView);
    }

    [Fact]
    public void Full_passive_view_first_evicts_the_nodes_that_it_sent_in_the_shuffle()
    {
        var node = new OverlayDriver(new OverlayOptions { PassiveMax = 4 });
        var neighbors = node.ConnectNeighbors();
        NodeId[] passive = [.. Enumerable.Range(0, 4).Select(number => Node($"passive{number}"))];
        node.ReceiveShuffle(neighbors[0], passive);

        var (to, message) = OnlyMessage(node.Receive(neighbors[0], new OverlayMessage.Shuffle(Ann, Token: 5, HopsLeft: 0, [Bob])));

        var answer = Assert.IsType<OverlayMessage.ShuffleReply>(message);
        Assert.Equal((Ann, 5UL, 2), (to, answer.Token, answer.Nodes.Length));
        Assert.Equal([Ann, Bob], node.Core.PassiveView.Except(passive).Order());
        Assert.Equal(answer.Nodes.Order(), passive.Except(node.Core.PassiveView).Order());
    }

    [Fact]
    public void Incarnations_of_the_local_node_never_enter_a_view()
    {
        var later = Node("self", counter: 2);
        _node.Connect(Bob);

        Assert.Empty(_node.ReceiveShuffle(Bob, Self, Node("self", counter: 0), later));
        Assert.Empty(_node.Core.PassiveView);
        Assert.Equal(
            [Violation(OverlayViolation.Superseded, later)],
            _node.Receive(later, new OverlayMessage.NeighborRequest(1, NeighborPriority.High))
        );
        Assert.Equal([Bob], _node.Core.ActiveView);
        Assert.Throws<ArgumentException>(() => _node.Feed(new OverlayInput.JoinVia(later)));
    }

    [Fact]
    public void Restarted_neighbor_replaces_its_earlier_incarnation()
    {
        var restarted = Node("ann", counter: 2);
        _node.Connect(Ann);

        Assert.Equal(
            [new OverlayEffect.NeighborDown(Ann), Sent(restarted, Granted(1)), new OverlayEffect.NeighborUp(restarted)],
            _node.Receive(restarted, new OverlayMessage.NeighborRequest(1, NeighborPriority.Low))
        );
        Assert.Equal([restarted], _node.Core.ActiveView);

        Assert.Equal([Violation(OverlayViolation.Superseded, Ann)], _node.Receive(Ann, new OverlayMessage.Disconnect()));
        Assert.Empty(_node.ReceiveShuffle(restarted, Ann));
        Assert.Empty(_node.Receive(restarted, new OverlayMessage.ForwardJoin(Ann, HopsLeft: 0)));
        Assert.Equal([restarted], _node.Core.ActiveView);
        Assert.Empty(_node.Core.PassiveView);
    }

    [Fact]
    public void Invalid_messages_are_violations_and_change_nothing()
    {
        _node.Connect(Bob);
        var many = Enumerable.Range(0, 9).Select(number => Node($"m{number}"));
        OverlayMessage[] malformed =
        [
            new OverlayMessage.ForwardJoin(Ann, HopsLeft: 7),
            new OverlayMessage.ForwardJoin(Ann, HopsLeft: -1),
            new OverlayMessage.Shuffle(Ann, Token: 1, HopsLeft: 7, []),
            new OverlayMessage.Shuffle(Ann, Token: 1, HopsLeft: -1, []),
            new OverlayMessage.Shuffle(Ann, Token: 1, HopsLeft: 0, [.. many]),
            new OverlayMessage.ShuffleReply(1, [.. many]),
            new OverlayMessage.NeighborRequest(1, (NeighborPriority)7),
        ];

        Assert.All(malformed, message => Assert.Equal([Violation(OverlayViolation.Malformed, Bob)], _node.Receive(Bob, message)));
        Assert.Equal([Violation(OverlayViolation.UnawaitedReply, Ann)], _node.Receive(Ann, Rejected(77)));
        Assert.Equal([Bob], _node.Core.ActiveView);
        Assert.Empty(_node.Core.PassiveView);
    }

    [Fact]
    public void Option_out_of_range_throws_an_exception_that_names_it()
    {
        AssertRejected(new OverlayOptions { ActiveMax = 1 }, "ActiveMax");
        AssertRejected(new OverlayOptions { PassiveMax = 101 }, "PassiveMax");
        AssertRejected(new OverlayOptions { PassiveWalkLength = 7 }, "PassiveWalkLength");
        AssertRejected(new OverlayOptions { ShufflePeriod = TimeSpan.Zero }, "ShufflePeriod");

        static void AssertRejected(OverlayOptions options, string name) =>
            Assert.Equal(name, Assert.Throws<ArgumentOutOfRangeException>(() => new OverlayDriver(options)).ParamName);
    }
}
