using PresenceTracker.EndToEndTests.Partitions;
using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.EndToEndTests.AkkaNet;

/// <summary>Nodes that take their membership from an Akka.Cluster. <see cref="ProcessPartitionTests"/> covers healing.</summary>
public sealed class AkkaClusterTests
{
    private const string Topic = "room:1";

    private const string Resolver = """
        akka.cluster {
          downing-provider-class = "Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster"
          split-brain-resolver.stable-after = 5 s
          failure-detector { heartbeat-interval = 1 s, acceptable-heartbeat-pause = 3 s }
        }
        """;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Removed_member_loses_its_presences_and_can_rejoin_after_a_restart()
    {
        await using var cluster = await ProcessCluster.StartInAkkaClusterAsync(3);
        await TrackOnEachAsync(cluster);
        var (witness, leaver, victim) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        await witness.AskAsync(it => it.Subscribe(Topic));

        leaver.Terminate();
        Assert.Equal("NodeLeft", (await witness.AskAsync(it => it.AwaitEvent(Topic, "Left", "key-1"))).Reason);

        await victim.KillAsync();
        await witness.AskAsync(it => it.Down(victim.Address));
        Assert.Equal("NodeDown", (await witness.AskAsync(it => it.AwaitEvent(Topic, "Left", "key-2"))).Reason);

        // The node is removed. If only the tracker had marked it down, it would still be in the node list.
        await WaitForNodeCountAsync(witness, nodes: 1);
        var next = await cluster.RestartAsync(victim);
        await next.AskAsync(it => it.Track(Topic, "key-3", "{}"));
        await witness.AskAsync(it => it.AwaitEvent(Topic, "Joined", "key-3"));
    }

    // By default, the test downs the member manually. With long tests on, the split brain resolver downs the minority side of a partition.
    [Fact]
    public async Task Downed_node_stops_with_a_reason_and_can_rejoin_after_a_restart()
    {
        var network = new ProxyNetwork();
        await using var cluster = await ProcessCluster.StartInAkkaClusterAsync(3, LongTests.AreOn ? Resolver : "", network);
        await TrackOnEachAsync(cluster);
        var (downed, others) = (cluster.Nodes[2], cluster.Nodes.Take(2).ToArray());

        if (LongTests.AreOn)
        {
            network.Partition(
                downed.Options.PublicPort!.Value,
                others.Select(other => other.Options.PublicPort!.Value),
                PartitionKind.Blackhole
            );
        }
        else
        {
            await others[0].AskAsync(it => it.Down(downed.Address));
        }

        Assert.Equal(
            $"Akka.Cluster has removed {downed.Address}; restart the process to rejoin",
            await downed.AskAsync(it => it.AwaitStopped())
        );
        await Task.WhenAll(others.Select(other => WaitForNodeCountAsync(other, nodes: 2)));

        network.Heal();
        await cluster.RestartAsync(downed);
        await cluster.ReadyAsync();
        await cluster.WaitForEqualListsAsync([Topic], WaitTimeout);
        Assert.Equal(["key-0", "key-1"], (await others[0].AskAsync(it => it.List(Topic))).Select(listed => listed.Key));
    }

    [Fact]
    public async Task Published_changes_reach_all_nodes_once_even_when_the_publisher_leaves()
    {
        await using var cluster = await ProcessCluster.StartInAkkaClusterAsync(
            3,
            "presence.cluster.diffs = on, akka.cluster.pub-sub.gossip-interval = 200 ms"
        );
        await Task.WhenAll(cluster.Nodes.Select(node => node.AskAsync(it => it.SubscribeToNews(Topic))));

        // DistributedPubSub gossips its subscriptions, and any node can be the next publisher.
        await Eventually.HoldsAsync("every node knows all subscriptions", WaitTimeout, async () =>
        {
            var known = await Task.WhenAll(cluster.Nodes.Select(node => node.AskAsync(it => it.CountNewsListeners())));
            return known.All(count => count == cluster.Nodes.Count) ? null : string.Join(", ", known);
        });
        await cluster.Nodes[0].AskAsync(it => it.Track(Topic, "probe", "{}"));
        await WaitUntilAllReceivedAsync(cluster.Nodes, "Updated", "probe", () =>
            cluster.Nodes[0].AskAsync(it => it.Update(Topic, "probe", $"{{\"n\":\"{Guid.NewGuid()}\"}}"))
        );
        await TrackOnEachAsync(cluster);
        for (var number = 0; number < cluster.Nodes.Count; number++)
        {
            await WaitUntilAllReceivedAsync(cluster.Nodes, "Joined", $"key-{number}");
        }

        var oldest = (await cluster.Nodes[0].AskAsync(it => it.Nodes())).MinBy(node => node.Incarnation, StringComparer.Ordinal)!.Address;
        var publisher = cluster.Nodes.ToList().FindIndex(node => node.Address == oldest);
        var others = cluster.Nodes.Where(node => node.Address != oldest).ToArray();
        cluster.Nodes[publisher].Terminate();
        await WaitUntilAllReceivedAsync(others, "Left", $"key-{publisher}");
        await others[0].AskAsync(it => it.Track(Topic, "later", "{}"));
        await WaitUntilAllReceivedAsync(others, "Joined", "later");
        foreach (var node in others)
        {
            var received = await node.AskAsync(it => it.News());
            Assert.Equal(received.Length, received.DistinctBy(seen => (seen.Kind, seen.Ref)).Count());
        }
    }

    private static Task WaitUntilAllReceivedAsync(
        IReadOnlyList<NodeProcess> nodes,
        string kind,
        string key,
        Func<Task>? onEachPoll = null
    ) => Eventually.HoldsAsync($"{kind} {key} received by all", WaitTimeout, async () =>
        {
            await (onEachPoll?.Invoke() ?? Task.CompletedTask);
            var received = await Task.WhenAll(nodes.Select(node => node.AskAsync(it => it.News())));
            return received.All(seen => seen.Any(change => change.Kind == kind && change.Key == key))
                ? null
                : string.Join("; ", received.Select(seen => string.Join(", ", seen.Select(change => $"{change.Kind} {change.Key}"))));
        });

    private static async Task TrackOnEachAsync(ProcessCluster cluster)
    {
        await Task.WhenAll(cluster.Nodes.Select((node, index) => node.AskAsync(it => it.Track(Topic, $"key-{index}", "{}"))));
        await cluster.WaitForEqualListsAsync([Topic], WaitTimeout);
    }

    private static Task WaitForNodeCountAsync(NodeProcess node, int nodes) =>
        Eventually.HoldsAsync($"{nodes} nodes", WaitTimeout, async () =>
        {
            var seen = await node.AskAsync(it => it.Nodes());
            return seen.Length == nodes ? null : string.Join(", ", seen.AsEnumerable());
        });
}
