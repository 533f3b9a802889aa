using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Simulator.Nodes;
using PresenceTracker.Tests.Protocol.Tables;

namespace PresenceTracker.Tests.Protocol.LastSeen;

/// <summary>Last-seen times are the same on all nodes, through partitions and restarts.</summary>
public sealed class LastSeenTableTests
{
    private static readonly PresenceId Ann = new("room:1", "ann", "connection:1");

    [Fact]
    public void A_full_table_forgets_the_keys_that_left_first_and_rejects_them_from_peers()
    {
        var table = new LastSeenTable(keysMin: 3);

        foreach (var at in new long[] { 7, 1, 5, 2, 6, 3, 4 })
            table.Merge($"user {at}", new LastSeenValue(at, at), source: 1, now: 10);
        table.Merge("user 4", new LastSeenValue(4, 4), source: 2, now: 10);

        Assert.Equal(["user 7", "user 5", "user 6"], table.Rows.After(0).Select(row => row.Key));
    }

    [Theory]
    [InlineData(1, 20)]
    [InlineData(15, 20)]
    [InlineData(0.1, 3)]
    public void A_leave_during_a_partition_has_the_time_of_its_own_node_after_the_heal(double leavesAfter, double healsAfter)
    {
        var cluster = new TableCluster(nodes: 5);
        var annsNode = cluster.Nodes[0];
        Write(cluster, annsNode, new WriteOperation.Track(Ann, annsNode.NextRef(), Meta.Empty, TimeSpan.Zero, OrUpdate: false));
        cluster.Isolate(annsNode);

        cluster.Pass(leavesAfter);
        Write(cluster, annsNode, new WriteOperation.Untrack(Ann, RemovalCause.Untracked));
        var left = annsNode.LastSeen.Find("ann");
        cluster.Pass(healsAfter - leavesAfter);
        cluster.Heal();
        cluster.Pass(seconds: 15);

        Assert.NotNull(left);
        Assert.All(cluster.Nodes, node => Assert.Equal(left, node.LastSeen.Find("ann")));
    }

    [Fact]
    public void Expired_lease_was_last_seen_at_its_last_renewal()
    {
        var cluster = new TableCluster(nodes: 3);
        var annsNode = cluster.Nodes[0];
        var renewal = Track(annsNode) with { Id = Ann with { Owner = "lease:1" }, Lease = TimeSpan.FromSeconds(30) };
        Write(cluster, annsNode, renewal);
        cluster.Pass(seconds: 20);
        var renewedAt = SimulatedTable.UtcNowOf(annsNode);

        Write(cluster, annsNode, renewal);
        cluster.Pass(seconds: 30.5);

        AssertLastSeen(cluster.Nodes, renewedAt);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Device_that_times_out_does_not_hide_the_later_activity_of_another(bool isPartitioned)
    {
        var cluster = new TableCluster(nodes: 3);
        var (phone, laptop) = (cluster.Nodes[0], cluster.Nodes[1]);
        Write(cluster, phone, Track(phone));
        cluster.Pass(seconds: 40);
        if (isPartitioned)
            cluster.Isolate(phone);
        var onLaptop = Ann with { Owner = "connection:2" };
        Write(cluster, laptop, Track(laptop) with { Id = onLaptop });
        var closedAt = SimulatedTable.UtcNowOf(laptop);
        Write(cluster, laptop, new WriteOperation.Untrack(onLaptop, RemovalCause.Untracked));

        Write(cluster, phone, new WriteOperation.Disconnect(Ann, Silence: TimeSpan.FromSeconds(30)));
        cluster.Heal();
        cluster.Pass(seconds: 15);

        AssertLastSeen(cluster.Nodes, closedAt);
    }

    [Fact]
    public void Connection_that_returns_and_is_lost_again_was_last_seen_before_its_second_leave_grace()
    {
        var cluster = new TableCluster(nodes: 2);
        var annsNode = cluster.Nodes[0];
        var track = Track(annsNode) with { LeaveGrace = TimeSpan.FromSeconds(20) };
        Write(cluster, annsNode, track);
        Write(cluster, annsNode, new WriteOperation.Disconnect(Ann));
        Write(cluster, annsNode, track);
        var lostAt = SimulatedTable.UtcNowOf(annsNode);

        Write(cluster, annsNode, new WriteOperation.Disconnect(Ann));
        Write(cluster, annsNode, new WriteOperation.Disconnect(Ann));
        cluster.Pass(seconds: 21);

        AssertLastSeen(cluster.Nodes, lostAt);
    }

    [Fact]
    public void User_of_a_crashed_node_was_last_seen_when_the_node_stopped_responding()
    {
        var cluster = new TableCluster(nodes: 3);
        var annsNode = cluster.Nodes[0];
        Write(cluster, annsNode, Track(annsNode) with { LeaveGrace = TimeSpan.FromSeconds(20) });
        var crashedAt = SimulatedTable.UtcNowOf(annsNode);

        annsNode.End("crash");
        cluster.Pass(seconds: 40);

        AssertLastSeen(cluster.Nodes.Skip(1), crashedAt, toleranceSeconds: 3);
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(2, 3.02)]
    [InlineData(3, 1)]
    [InlineData(3, 2.99)]
    [InlineData(3, 3.02)]
    public void Time_survives_a_rolling_restart_that_begins_around_the_end_of_the_leave_grace(int nodes, double secondsAfterLoss)
    {
        var cluster = new TableCluster(nodes, seedNodes: nodes);
        var annsNode = cluster.Nodes[0];
        Write(cluster, annsNode, Track(annsNode) with { LeaveGrace = TimeSpan.FromSeconds(3) });
        var lostAt = SimulatedTable.UtcNowOf(annsNode);
        annsNode.Tell(Part.Shard0, new ShardRequest([new WriteOperation.Disconnect(Ann)]));
        cluster.Pass(secondsAfterLoss);

        for (var slot = 0; slot < nodes; slot++)
            cluster.Restart(slot);
        cluster.Pass(seconds: 40);

        AssertLastSeen(cluster.Nodes, lostAt);
    }

    [Fact]
    public void Peers_keep_the_time_that_a_stopping_node_reported_for_a_user_in_their_leave_grace()
    {
        var cluster = new TableCluster(nodes: 3);
        var annsNode = cluster.Nodes[0];
        Write(cluster, annsNode, Track(annsNode) with { LeaveGrace = TimeSpan.FromSeconds(20) });
        var lostAt = SimulatedTable.UtcNowOf(annsNode);
        Write(cluster, annsNode, new WriteOperation.Disconnect(Ann));
        cluster.Pass(seconds: 15);

        annsNode.Leave();
        cluster.Pass(seconds: 70);

        AssertLastSeen(cluster.Nodes.Skip(1), lostAt);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_only_node_that_knows_of_a_crashed_nodes_user_passes_their_time_on(bool hasLeftBefore)
    {
        var cluster = new TableCluster(nodes: 2, seedNodes: 2);
        var annsNode = cluster.Nodes[0];
        Write(cluster, annsNode, Track(annsNode) with { LeaveGrace = TimeSpan.FromSeconds(20) });
        var crashedAt = SimulatedTable.UtcNowOf(annsNode);
        if (hasLeftBefore)
            annsNode.Tell(Part.Shard0, new ShardRequest([new WriteOperation.Untrack(Ann, RemovalCause.Untracked)]));
        cluster.Pass(seconds: 0.05);

        annsNode.End("crash");
        cluster.Restart(slot: 0);
        cluster.Restart(slot: 1);

        AssertLastSeen(cluster.Nodes, crashedAt, toleranceSeconds: 1);
    }

    [Fact]
    public async Task Times_survive_unchanged_when_the_only_old_node_stops_as_soon_as_the_new_one_is_ready()
    {
        var node = await StartAsync(seed: null);
        var owner = Owner.Connection("1");
        var keys = Enumerable.Range(0, 2_500).Select(n => $"user {n}").ToList();
        await node.Tracker.TrackManyAsync([.. keys.Select(key => new TrackRequest("room:1", key, owner, Meta.Empty))]);
        await node.Tracker.UntrackAsync(owner);
        var times = keys.ConvertAll(key => node.Tracker.LastSeen(key)!.Value);

        for (var handOver = 0; handOver < 2; handOver++)
        {
            await using var old = node;
            node = await StartAsync(old.Tracker.Self.Address);
            Assert.Equal(times, keys.ConvertAll(key => node.Tracker.LastSeen(key).GetValueOrDefault()));
        }

        await node.DisposeAsync();
    }

    private static WriteOperation.Track Track(SimulatedNode node) => new(Ann, node.NextRef(), Meta.Empty, TimeSpan.Zero, OrUpdate: false);

    private static void AssertLastSeen(IEnumerable<SimulatedNode> nodes, long expected, double toleranceSeconds = 0.01) =>
        Assert.All(nodes, node =>
            Assert.InRange(TimeSpan.FromTicks(node.LastSeen.Find("ann")!.Value - expected).TotalSeconds, 0, toleranceSeconds)
        );

    private static void Write(TableCluster cluster, SimulatedNode node, WriteOperation operation)
    {
        node.Tell(Part.Shard0, new ShardRequest([operation]));
        cluster.Pass(seconds: 0.2);
    }

    private static Task<PresenceNode> StartAsync(string? seed)
    {
        var options = new PresenceTrackerOptions { NodePort = 0, Hocon = "akka.loglevel = OFF" };
        if (seed is not null)
            options.Seeds.Add(seed);
        return PresenceNode.StartAsync(options).InTime();
    }
}
