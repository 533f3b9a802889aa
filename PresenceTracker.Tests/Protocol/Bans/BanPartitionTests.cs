using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.Tables;
using PresenceTracker.Simulator.Nodes;
using PresenceTracker.Simulator.Workloads;
using PresenceTracker.Tests.Protocol.Tables;

namespace PresenceTracker.Tests.Protocol.Bans;

/// <summary>The moderator's latest decision wins after a network partition.</summary>
public sealed class BanPartitionTests
{
    private static readonly BanKey Bob = new("bob", Topic: null);

    private TableCluster _cluster = new(nodes: 3);

    [Theory]
    [InlineData(0, 20)]
    [InlineData(1, 20)]
    [InlineData(0, 25 * 60)]
    public void Unban_during_a_partition_wins_after_the_partition_heals(int banningNode, int seconds)
    {
        SetBan(_cluster.Nodes[banningNode], hours: 1, "spam");
        _cluster.Isolate(_cluster.Nodes[0]);
        _cluster.Pass(seconds: 1);

        SetBan(_cluster.Nodes[1], hours: 0, "pardon");
        Heal(afterSeconds: seconds);

        Assert.All(_cluster.Nodes, node => Assert.Equal(0, node.Bans[Bob].Until));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(0.5)]
    public void Ban_changed_during_a_partition_keeps_its_new_expiry(double hours)
    {
        SetBan(_cluster.Nodes[1], hours: 1, "spam");
        _cluster.Isolate(_cluster.Nodes[0]);

        var until = SetBan(_cluster.Nodes[1], hours, "changed");
        Heal(afterSeconds: 20);

        Assert.All(_cluster.Nodes, node => Assert.Equal(until, node.Bans[Bob].Until));
    }

    [Fact]
    public void An_unban_cancels_an_earlier_ban_that_its_node_has_not_seen()
    {
        _cluster.Isolate(_cluster.Nodes[0]);
        SetBan(_cluster.Nodes[0], hours: 1, "spam");

        SetBan(_cluster.Nodes[1], hours: 0, "pardon");
        Heal(afterSeconds: 20);

        Assert.All(_cluster.Nodes, node => Assert.Equal(0, node.Bans[Bob].Until));
    }

    [Fact]
    public void An_unban_spreads_from_a_node_that_reaches_neither_of_its_neighbors()
    {
        _cluster = new TableCluster(nodes: 4);
        SetBan(_cluster.Nodes[0], hours: 1, "spam");
        _cluster.Isolate(_cluster.Nodes[1], except: _cluster.Nodes[3]);

        SetBan(_cluster.Nodes[1], hours: 0, "pardon");
        _cluster.Pass(seconds: 5);

        Assert.All(_cluster.Nodes, node => Assert.Equal(0, node.Bans[Bob].Until));
    }

    [Fact]
    public void A_ban_reaches_all_of_50_nodes_sooner_than_the_ring_could_carry_it()
    {
        _cluster = new TableCluster(nodes: 50);
        _cluster.Pass(seconds: 3);
        var moderator = _cluster.Nodes[0];
        var until = SimulatedTable.UtcNowOf(moderator) + TimeSpan.TicksPerHour;

        moderator.Tell(Part.Bans, new BanDecision(Bob, until, "decided"));
        _cluster.Pass(10 * _cluster.HopSeconds);

        Assert.All(_cluster.Nodes, node => Assert.Equal("decided", node.Bans[Bob].Reason));
    }

    [Fact]
    public void A_node_that_is_not_a_member_cannot_ban()
    {
        var (node, nonMember) = (_cluster.Nodes[0], new NodeId("stranger:4053", new Incarnation(1, 1)));
        var ban = new BanValue(SimulatedTable.UtcNowOf(node), UtcTicks.Max, "forged", UtcTicks.Max, 0);
        var page = new TableMessage.BanPage(new(node.ProcessId, Number: 1, [new(Bob, ban)], IsLast: true));

        node.Tell(Part.Bans, new TableMessageReceived(nonMember, page));
        _cluster.Pass(seconds: 1);
        Assert.Equal(BanValue.None, node.Bans[Bob]);

        node.Tell(Part.Bans, new TableMessageReceived(_cluster.Nodes[1].Directory.Self, page));
        _cluster.Pass(seconds: 1);
        Assert.Equal(ban, node.Bans[Bob]);
    }

    /// <param name="hours">0 for an unban.</param>
    private long SetBan(SimulatedNode node, double hours, string reason)
    {
        var until = hours == 0 ? 0 : SimulatedTable.UtcNowOf(node) + TimeSpan.FromHours(hours).Ticks;
        node.Tell(Part.Bans, new BanDecision(Bob, until, reason));
        _cluster.Pass(seconds: 0.1);
        return until;
    }

    private void Heal(int afterSeconds)
    {
        _cluster.Pass(afterSeconds);
        _cluster.Heal();
        _cluster.Pass(seconds: 10);
    }
}
