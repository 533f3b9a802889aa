using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.EndToEndTests.Partitions;

/// <summary>One of three processes is partitioned from the others while both sides keep writing. The partition then heals.</summary>
public sealed class ProcessPartitionTests(ITestOutputHelper output)
{
    // The minimum size, which holds about 160 operations in each of the 8 shards.
    private const string SmallLog = "presence.operation-log-size = 4 KiB";
    private const ulong ChangesMin = 4 * 8 * 160;
    private const int ChangesPerSecond = 1_000;

    private static readonly string[] Topics = [.. Enumerable.Range(0, 16).Select(topic => $"room:{topic}")];
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    // The short form has the two extremes: a brief partition that resets connections, and a silent one that lasts until nodes are purged.
    public static TheoryData<PartitionLength, PartitionKind, bool> Partitions =>
        LongTests.AreOn
            ? AllPartitions()
            : new()
            {
                { PartitionLength.UntilChanged, PartitionKind.Reset, false },
                { PartitionLength.UntilRemoved, PartitionKind.Blackhole, false },
            };

    [Theory]
    [MemberData(nameof(Partitions))]
    public async Task Nodes_converge_after_a_partition_heals(PartitionLength length, PartitionKind kind, bool inAkkaCluster)
    {
        var name = $"{kind}, {length}{(inAkkaCluster ? ", Akka.Cluster" : "")}";
        var network = new ProxyNetwork();
        var hocon = $"{SmallLog}\npresence.removed-after = {(length == PartitionLength.UntilRemoved ? "10 s" : "20 m")}";
        await using var cluster = await (
            inAkkaCluster ? ProcessCluster.StartInAkkaClusterAsync(3, hocon, network) : ProcessCluster.StartAsync(3, hocon, network)
        );
        await Task.WhenAll(cluster.Nodes.Select(node => node.AskAsync(it => it.Subscribe(Topics))));
        await Task.WhenAll(cluster.Nodes.Select((node, index) => node.AskAsync(it => it.TrackMany(Topics, $"before-{index}", 300))));
        await cluster.WaitForEqualListsAsync(Topics, WaitTimeout);
        var incarnations = await IncarnationsAsync(cluster);

        IsolateFirstNode(network, cluster, kind);
        await ChangeBothSidesAsync(cluster, name);
        await Eventually.HoldsAsync(name, WaitTimeout, () => UnmetConditionAsync(cluster, length));
        var digests = await Task.WhenAll(cluster.Nodes.Select(node => node.AskAsync(it => it.Digest(Topics))));
        Assert.NotEqual(digests[0], digests[1]);
        await Eventually.HoldsAsync("the other two nodes to see each other", WaitTimeout, async () =>
            (await cluster.Nodes[1].AskAsync(it => it.Nodes())).Single(node => node.Address == cluster.Nodes[2].Address)
                is { State: not nameof(NodeState.Up) } seen
                ? $"{seen}"
                : null
        );
        network.Heal();

        var took = await cluster.WaitForEqualListsAsync(Topics, WaitTimeout);
        Figures.Print(output, $"partition ({name}): all lists equal {took.TotalSeconds:F2} s after the heal");
        await ProcessCluster.AssertDiffsMatchListsAsync(cluster.Nodes);
        Assert.Equal(incarnations, await IncarnationsAsync(cluster));
    }

    private static TheoryData<PartitionLength, PartitionKind, bool> AllPartitions()
    {
        TheoryData<PartitionLength, PartitionKind, bool> all = [];
        foreach (var length in Enum.GetValues<PartitionLength>())
        {
            foreach (var kind in Enum.GetValues<PartitionKind>())
            {
                all.Add(length, kind, false);
                all.Add(length, kind, true);
            }
        }

        return all;
    }

    private static void IsolateFirstNode(ProxyNetwork network, ProcessCluster cluster, PartitionKind kind)
    {
        var ports = cluster.Nodes.Select(node => node.Options.PublicPort!.Value).ToArray();
        network.Partition(ports[0], ports[1..], kind);
    }

    /// <summary>Makes at least the given number of changes on each side, and removes half of each writer's initial presences.</summary>
    private async Task ChangeBothSidesAsync(ProcessCluster cluster, string partition)
    {
        var writers = cluster.Nodes.Take(2).ToArray();
        var before = await OwnOperationsAsync(writers);
        await Task.WhenAll(
            writers.Select((node, index) => node.AskAsync(it => it.StartChurn(Topics, $"during-{index}", ChangesPerSecond)))
        );
        await Task.WhenAll(writers.Select((node, index) => node.AskAsync(it => it.UntrackMany(Topics, $"before-{index}", 150))));
        await Eventually.HoldsAsync($"{partition}: changes on both sides", WaitTimeout, async () =>
        {
            var changed = (await OwnOperationsAsync(writers)).Zip(before, (now, then) => now - then).ToArray();
            return changed.Any(changes => changes < ChangesMin) ? $"{string.Join(" and ", changed)} changes" : null;
        });
        var churned = await Task.WhenAll(writers.Select(node => node.AskAsync(it => it.StopChurn())));
        Figures.Print(
            output,
            $"partition ({partition}): {string.Join(" and ", churned.Select(side => side.Changes))} changes on the two sides"
        );
    }

    /// <returns>What must still happen before the partition may heal, or null if it has lasted long enough.</returns>
    private static async Task<string?> UnmetConditionAsync(ProcessCluster cluster, PartitionLength length)
    {
        var (isolated, others) = (cluster.Nodes[0], cluster.Nodes.Skip(1).ToArray());
        var pairs = others
            .Select(other => (Observer: other, Subject: isolated))
            .Concat(others.Select(other => (Observer: isolated, Subject: other)));
        foreach (var (observer, subject) in pairs)
        {
            var seen = (await observer.AskAsync(it => it.Nodes())).SingleOrDefault(node => node.Address == subject.Address)?.State
                ?? "Removed";
            var isReached = length switch
            {
                PartitionLength.UntilChanged => true,
                PartitionLength.UntilDown => seen == "Down",
                _ => seen == "Removed",
            };
            if (!isReached)
            {
                return $"{subject.Address} is {seen} for {observer.Address}";
            }
        }

        return null;
    }

    private static async Task<ulong[]> OwnOperationsAsync(IEnumerable<NodeProcess> nodes) =>
        await Task.WhenAll(
            nodes.Select(async node =>
            {
                var seen = await node.AskAsync(it => it.Nodes());

                // A node lists itself first. Contexts holds its operation count for each shard.
                return seen[0].Contexts.Aggregate((sum, context) => sum + context);
            })
        );

    private static async Task<(int ProcessId, string Incarnation)[]> IncarnationsAsync(ProcessCluster cluster) =>
        await Task.WhenAll(cluster.Nodes.Select(async node => (node.ProcessId, (await node.AskAsync(it => it.Nodes()))[0].Incarnation)));
}
