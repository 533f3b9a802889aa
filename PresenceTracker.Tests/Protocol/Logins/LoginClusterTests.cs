using PresenceTracker.Protocol.Logins;
using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Faults;
using PresenceTracker.Simulator.Nodes;
using SimulatedClient = PresenceTracker.Simulator.Workloads.Client;

namespace PresenceTracker.Tests.Protocol.Logins;

/// <summary>Which session of an account is replaced, on three complete nodes with virtual time.</summary>
public sealed class LoginClusterTests
{
    private readonly SimulatedCluster _cluster = new(
        SwarmOptions.Default(seed: 1, nodes: 3, shards: 4),
        [new LoginChecker(), new AttemptChecker()]
    );
    private readonly List<SimulatedNode> _nodes;

    public LoginClusterTests()
    {
        _cluster.Workload.Stop();
        _nodes = [.. Enumerable.Range(0, 3).Select(_cluster.StartNode)];
        Pass(seconds: 5);
    }

    [Fact]
    public void Logins_at_the_same_instant_leave_one_session()
    {
        var sessions = _nodes.ConvertAll(node => node.Logins.LogIn("lobby", "ann", sessionsMax: 1, TimeSpan.Zero));

        Pass(seconds: 3);

        Assert.Single(sessions, session => !session.IsEnded);
    }

    [Fact]
    public void A_limit_of_two_replaces_only_the_oldest_of_three_sessions()
    {
        var sessions = Enumerable.Range(0, 3).Select(node => LogIn(node, sessionsMax: 2)).ToList();

        Pass(seconds: 3);

        Assert.Equal([true, false, false], sessions.Select(session => session.IsEnded));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_device_that_reconnects_does_not_replace_the_other_device(bool hasNodeCrashed)
    {
        var (phone, tab) = (LogIn(node: 0, sessionsMax: 2), LogIn(node: 1, sessionsMax: 2));
        if (hasNodeCrashed)
            _nodes[1].End("crash");

        // The old connection ends only after the new one has joined.
        var reloaded = LogIn(node: 2, sessionsMax: 2);
        tab.End();
        Pass(seconds: 30);

        Assert.Equal((false, false), (phone.IsEnded, reloaded.IsEnded));
    }

    [Fact]
    public void A_session_survives_if_the_node_of_the_newer_login_crashes_first()
    {
        var old = LogIn(node: 0);
        LogIn(node: 1);

        _nodes[1].End("crash");
        Pass(seconds: 30);

        Assert.False(old.IsEnded);
    }

    [Fact]
    public void A_session_that_leaves_and_joins_again_stays_older_despite_its_fast_clock()
    {
        _cluster.SetWallClock(0, TimeSpan.FromMinutes(1));
        var old = LogIn(node: 0);
        old.UntrackAll();
        Pass(seconds: 1);
        var newer = LogIn(node: 1);

        old.TrackAll(() => Meta.Empty);
        Pass(seconds: 3);

        Assert.Equal((true, false), (old.IsEnded, newer.IsEnded));
    }

    [Fact]
    public void The_later_login_during_a_partition_wins_despite_its_slow_clock()
    {
        _cluster.SetWallClock(0, TimeSpan.FromMinutes(1));
        _nodes[0].Logins.LogIn("lobby", "bob", sessionsMax: 1, TimeSpan.Zero);
        Pass(seconds: 1);
        IsolateLastNode();
        var old = LogIn(node: 0);
        Pass(seconds: 1);
        var newer = LogIn(node: 2);

        _cluster.Network.StopFaults();
        Pass(seconds: 30);

        Assert.Equal((true, false), (old.IsEnded, newer.IsEnded));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(5)]
    [InlineData(20)]
    [InlineData(47)]
    [InlineData(200)]
    public void Every_node_lists_the_account_throughout_the_healing_of_a_partition(int partitionSeconds)
    {
        IsolateLastNode();
        var (old, newer) = (LogIn(node: 0), LogIn(node: 2));
        Pass(partitionSeconds);
        Assert.False(old.IsEnded);

        _cluster.Network.StopFaults();
        for (var step = 0; step < 4_000; step++)
        {
            Pass(seconds: 0.01);
            Assert.All(_nodes, node => Assert.NotEmpty(node.Logins.PresencesOf("ann")));
        }

        Assert.Equal((true, false), (old.IsEnded, newer.IsEnded));
    }

    [Fact]
    public void Simultaneous_connections_of_one_client_to_two_hubs_both_stay()
    {
        var (chat, game) = (Connect(node: 0, attempt: 1), Connect(node: 1, attempt: 1, endpoint: 1));

        Pass(seconds: 10);

        Assert.Equal((false, false), (chat.IsEnded, game.IsEnded));
    }

    [Fact]
    public void A_client_with_two_connections_counts_once_toward_the_limit()
    {
        var phone = LogIn(node: 2, sessionsMax: 2);
        Connect(node: 0, attempt: 1, sessionsMax: 2);
        Connect(node: 1, attempt: 1, endpoint: 1, sessionsMax: 2);

        Pass(seconds: 10);

        Assert.False(phone.IsEnded);
    }

    [Fact]
    public void A_lower_attempt_that_logs_in_later_during_a_partition_ends_when_it_heals()
    {
        IsolateLastNode();
        var higher = Connect(node: 0, attempt: 2);
        Pass(seconds: 20);
        var lower = Connect(node: 2, attempt: 1);
        Pass(seconds: 1);

        _cluster.Network.StopFaults();
        for (var step = 0; step < 3_000; step++)
        {
            Pass(seconds: 0.01);
            Assert.All(_nodes, node => Assert.Single(node.Logins.PresencesOf("ann")));
        }

        Assert.Equal((true, false), (lower.IsEnded, higher.IsEnded));
    }

    [Fact]
    public void Without_attempt_numbers_the_later_connection_wins_despite_its_slow_clock()
    {
        _cluster.SetWallClock(1, TimeSpan.FromMinutes(1));
        Connect(node: 1, attempt: 0);
        Pass(seconds: 0.5);

        var later = Connect(node: 0, attempt: 0);
        Pass(seconds: 0.5);

        Assert.All(_nodes, node => Assert.Equal(later.Owner.Id, Assert.Single(node.Logins.PresencesOf("ann")).Owner));
    }

    private SimulatedClient Connect(int node, uint attempt, uint endpoint = 0, int sessionsMax = 1) =>
        _nodes[node].Logins.LogIn("lobby", "ann", sessionsMax, TimeSpan.Zero, new LoginClaim(new(Client: 7, endpoint, attempt)));

    /// <summary>Logs in to a topic that only this node's sessions use, and lets the presence replicate.</summary>
    private SimulatedClient LogIn(int node, int sessionsMax = 1)
    {
        var session = _nodes[node].Logins.LogIn($"topic{node}", "ann", sessionsMax, leaveGrace: TimeSpan.FromSeconds(10));
        Pass(seconds: 0.2);
        return session;
    }

    private void IsolateLastNode()
    {
        foreach (var slot in new[] { 0, 1 })
        {
            _cluster.Network.Block(slot, 2, FaultKind.Partition);
            _cluster.Network.Block(2, slot, FaultKind.Partition);
        }
    }

    private void Pass(double seconds) => _cluster.Events.Advance(TimeSpan.FromSeconds(seconds));
}
