using PresenceTracker.Simulator.Nodes;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Tests replication in a simulated cluster. Nodes push their changes, compare digests of their progress in periodic rounds, and pull what
/// they missed. A chunk is a part of a snapshot. A node is synced once it has caught up with the cluster after startup.
/// </summary>
public sealed class GossipClusterTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Digests_alone_spread_a_change_to_every_node_within_four_rounds(ulong seed)
    {
        var cluster = new GossipCluster(seed, nodes: 10, new GossipOptions { PushEnabled = false });
        cluster.Run(TimeSpan.FromSeconds(5));

        var worst = TimeSpan.Zero;
        for (var change = 0; change < 20; change++)
        {
            cluster.Change(cluster.Nodes[cluster.Random(10)], cluster.Random(8));
            var took = cluster.RunUntilConverged(atMost: TimeSpan.FromSeconds(2));
            worst = took > worst ? took : worst;
            cluster.Run(TimeSpan.FromMilliseconds(cluster.Random(500)));
        }

        // Push-pull at fan-out 2 reaches 10 nodes in 3 rounds (99th percentile); the first waits up to one more.
        Assert.True(worst <= TimeSpan.FromMilliseconds(4 * 240), $"seed {seed}: {worst}");
        Assert.DoesNotContain(cluster.Log, sent => sent.Message is GossipMessage.Push);
        Assert.Empty(cluster.Violations);
    }

    [Fact]
    public void Push_reaches_every_node_within_milliseconds_without_a_pull()
    {
        var cluster = new GossipCluster(seed: 4, nodes: 5);
        cluster.Run(TimeSpan.FromSeconds(5));

        cluster.Change(cluster.Nodes[0], shard: 3);
        var took = cluster.RunUntilConverged(atMost: TimeSpan.FromSeconds(2));

        Assert.True(took < TimeSpan.FromMilliseconds(5), $"{took}");
        Assert.DoesNotContain(cluster.Log, sent => sent.Message is GossipMessage.Pull);
    }

    [Theory]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    public void Lost_pushes_are_repaired(ulong seed)
    {
        var cluster = new GossipCluster(seed, nodes: 4);
        cluster.IsLost = (_, _, message) => message is GossipMessage.Push && cluster.Random(3) == 0;
        for (var change = 0; change < 200; change++)
        {
            cluster.Change(cluster.Nodes[cluster.Random(4)], cluster.Random(8));
            cluster.Run(TimeSpan.FromMilliseconds(cluster.Random(10)));
        }

        cluster.RunUntilConverged(atMost: TimeSpan.FromSeconds(1));
    }

    [Theory]
    [InlineData(9)]
    [InlineData(10)]
    [InlineData(11)]
    [InlineData(12)]
    public void Nodes_converge_with_25_percent_message_loss(ulong seed)
    {
        var cluster = new GossipCluster(seed, nodes: 5);
        cluster.IsLost = (_, _, _) => cluster.Random(4) == 0;
        for (var change = 0; change < 100; change++)
        {
            cluster.Change(cluster.Nodes[cluster.Random(5)], cluster.Random(8), count: 1 + cluster.Random(300));
            cluster.Run(TimeSpan.FromMilliseconds(cluster.Random(20)));
        }

        cluster.RunUntilConverged(atMost: TimeSpan.FromSeconds(30));
        cluster.RunUntil(() => cluster.Nodes.All(node => node.Synced is not null), atMost: TimeSpan.FromSeconds(5));
    }

    [Theory]
    [InlineData(21)]
    [InlineData(22)]
    [InlineData(23)]
    [Trait(Suite.Name, Suite.Slow)]
    public void Digests_alone_spread_a_change_within_a_few_rounds_with_25_percent_message_loss(ulong seed)
    {
        var cluster = new GossipCluster(seed, nodes: 10, new GossipOptions { PushEnabled = false });
        cluster.Run(TimeSpan.FromSeconds(5));
        cluster.IsLost = (_, _, _) => cluster.Random(4) == 0;

        var rounds = new List<double>();
        for (var change = 0; change < 100; change++)
        {
            cluster.Change(cluster.Nodes[cluster.Random(10)], cluster.Random(8));
            rounds.Add(cluster.RunUntilConverged(atMost: TimeSpan.FromSeconds(10)) / cluster.Options.RoundInterval);
            cluster.Run(TimeSpan.FromMilliseconds(cluster.Random(200)));
        }

        // The target for 10 nodes is 5 rounds at the 99th percentile. With only 100 samples, a few may exceed it.
        rounds.Sort();
        Assert.True(
            rounds[^6] <= 5 && rounds[^1] <= 8,
            $"seed {seed}: {string.Join(", ", rounds.TakeLast(10).Select(round => $"{round:f1}"))}"
        );
        Assert.Empty(cluster.Violations);
    }

    [Fact]
    public void Large_pulls_are_not_retried_over_a_slow_link()
    {
        var cluster = new GossipCluster(seed: 24, nodes: 4, new GossipOptions { PushEnabled = false });
        cluster.Run(TimeSpan.FromSeconds(5));
        var slow = cluster.Nodes[3];
        cluster.Delay = (to, message) => TimeSpan.FromMilliseconds(to == slow && message is GossipMessage.PullReply ? 700 : 0);
        cluster.Log.Clear();
        for (var change = 0; change < 20; change++)
        {
            cluster.Change(cluster.Nodes[0], shard: 0, count: 500);
            cluster.Run(TimeSpan.FromMilliseconds(100));
        }

        cluster.RunUntilConverged(atMost: TimeSpan.FromSeconds(20));
        Assert.Equal(0, PullsRepeatedBy(slow, cluster));
    }

    [Fact]
    public void Pulls_are_not_retried_once_timeouts_have_adapted_to_a_high_latency()
    {
        var cluster = new GossipCluster(seed: 25, nodes: 3, new GossipOptions { PushEnabled = false });
        cluster.Delay = (_, _) => TimeSpan.FromMilliseconds(150);
        WriteRoundRobin(changes: 30);
        cluster.Run(TimeSpan.FromSeconds(2));
        cluster.Log.Clear();

        WriteRoundRobin(changes: 60);

        Assert.InRange(cluster.Log.Count(sent => sent.Message is GossipMessage.Pull), 30, 120);
        Assert.Equal(0, cluster.Nodes.Sum(node => PullsRepeatedBy(node, cluster)));

        void WriteRoundRobin(int changes)
        {
            for (var change = 0; change < changes; change++)
            {
                cluster.Change(cluster.Nodes[change % 3], shard: 0);
                cluster.Run(TimeSpan.FromMilliseconds(500));
            }
        }
    }

    [Fact]
    public void Paused_peer_is_sent_a_bounded_amount_of_data_and_catches_up_when_it_resumes()
    {
        var cluster = new GossipCluster(seed: 13, nodes: 3);
        cluster.Run(TimeSpan.FromSeconds(3));
        var (writer, stopped) = (cluster.Nodes[0], cluster.Nodes[1]);
        stopped.Pause();
        cluster.Log.Clear();

        for (var change = 0; change < 5_000; change++)
        {
            cluster.Change(writer, change % 8, padding: 400);
            cluster.Run(TimeSpan.FromMilliseconds(1));
        }

        var pushedBytes = MessagesTo(stopped).OfType<GossipMessage.Push>().Sum(_ => 400);
        var others = MessagesTo(stopped).Count(message => message is not GossipMessage.Push);
        Assert.InRange(pushedBytes, 100_000, cluster.Options.PushBytesMax);
        Assert.InRange(others, 1, 60);

        stopped.Resume();
        cluster.RunUntilConverged(atMost: TimeSpan.FromSeconds(2));

        cluster.Run(TimeSpan.FromSeconds(1));
        cluster.Log.Clear();
        cluster.Change(writer, shard: 0);
        cluster.RunUntilConverged(atMost: TimeSpan.FromSeconds(2));
        Assert.Contains(MessagesTo(stopped), message => message is GossipMessage.Push);

        IEnumerable<GossipMessage> MessagesTo(SimulatedNode node) =>
            cluster.Log.Where(sent => sent.To == node).Select(sent => sent.Message);
    }

    [Fact]
    public void Joining_node_is_synced_only_after_it_has_all_presences()
    {
        var cluster = new GossipCluster(seed: 14, nodes: 4);
        foreach (var node in cluster.Nodes)
        {
            cluster.Change(node, shard: 1, count: 5_000);
        }

        cluster.Run(TimeSpan.FromSeconds(3));
        Assert.All(cluster.Nodes, node => Assert.True(node.Synced is not null));

        var joiner = cluster.Restart(cluster.Nodes[3]);

        cluster.RunUntil(() => joiner.Synced is not null, atMost: TimeSpan.FromSeconds(5));
        Assert.True(cluster.IsConverged);
        Assert.False(joiner.Synced!.Alone);
    }

    [Fact]
    public void Nodes_that_start_together_are_synced_within_a_second()
    {
        var cluster = new GossipCluster(seed: 15, nodes: 5);
        Assert.All(cluster.Nodes, node => Assert.Null(node.Synced));

        cluster.RunUntil(() => cluster.Nodes.All(node => node.Synced is not null), atMost: TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void Idle_cluster_sends_no_gossip_until_the_next_change()
    {
        var cluster = new GossipCluster(seed: 16, nodes: 6, new GossipOptions { PushEnabled = false });
        cluster.Run(TimeSpan.FromSeconds(5));
        cluster.Log.Clear();

        cluster.Run(TimeSpan.FromSeconds(10));
        Assert.Empty(cluster.Log);

        cluster.Change(cluster.Nodes[2], shard: 0);
        cluster.RunUntilConverged(atMost: TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void Returning_node_is_not_pulled_from_if_its_state_is_already_known()
    {
        var cluster = new GossipCluster(seed: 17, nodes: 3);
        cluster.Change(cluster.Nodes[0], shard: 0, count: 500);
        cluster.Run(TimeSpan.FromSeconds(3));
        var (returning, survivor) = (cluster.Nodes[0], cluster.Nodes[1]);
        survivor.Tell(Part.Coordinator, new MembershipEffect.NodeDown(returning.StartedAs));
        cluster.Run(TimeSpan.FromSeconds(3));

        cluster.Log.Clear();
        survivor.Tell(Part.Coordinator, new MembershipEffect.NodeReturned(new NodeRecord(returning.StartedAs, 0, [])));
        cluster.Run(TimeSpan.FromSeconds(3));

        Assert.True(cluster.IsConverged);
        Assert.DoesNotContain(cluster.Log, sent => sent.Message is GossipMessage.Pull);
    }

    [Theory]
    [InlineData(18)]
    [InlineData(19)]
    [InlineData(20)]
    public void Node_that_is_behind_the_operation_logs_catches_up_from_chunks_while_changes_continue(ulong seed)
    {
        var sets = new PresenceSetOptions { OperationLogBytesMax = 3_000, MessageBytesMax = 2_000 };
        var cluster = new GossipCluster(seed, nodes: 3, setOptions: sets);
        cluster.Run(TimeSpan.FromSeconds(1));
        var (writer, cutOff) = (cluster.Nodes[0], cluster.Nodes[2]);
        cluster.IsLost = (from, to, _) => from == cutOff || to == cutOff;
        cluster.Change(writer, shard: 0, count: 5_000);
        cluster.Change(writer, shard: 1, count: 5_000);
        cluster.Run(TimeSpan.FromSeconds(1));

        cluster.IsLost = (_, _, _) => false;
        for (var change = 0; change < 500; change++)
        {
            cluster.Change(writer, shard: 0);
            cluster.Run(TimeSpan.FromMilliseconds(2));
        }

        cluster.RunUntilConverged(atMost: TimeSpan.FromSeconds(1));
        Assert.InRange(cluster.Log.Count(sent => sent.Message is GossipMessage.PullReply { Changes.IsDelta: false }), 20, 200);
    }

    private static int PullsRepeatedBy(SimulatedNode node, GossipCluster cluster) =>
        cluster
            .Log.Where(sent => sent.From == node)
            .Select(sent => sent.Message)
            .OfType<GossipMessage.Pull>()
            .GroupBy(pull => (pull.Replica, pull.Position))
            .Sum(group => group.Count() - 1);
}
