using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.Tests.Cluster;

/// <summary>One of three processes is partitioned from the others while both sides keep writing. The partition then heals.</summary>
[Collection(ProcessCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class ProcessPartitionTests(ITestOutputHelper output)
{
    // The minimum size, which holds about 160 operations in each of the 8 shards.
    private const string SmallLog = "presence.operation-log-size = 4 KiB";
    private const ulong ChangesMin = 4 * 8 * 160;
    private const int ChangesPerSecond = 1_000;

    private static readonly string[] Topics = [.. Enumerable.Range(0, 16).Select(topic => $"room:{topic}")];
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    public Task Nodes_converge_after_a_partition_of_any_length_and_kind_heals() =>
        PartitionAndHealAsync(Enum.GetValues<PartitionLength>(), Enum.GetValues<PartitionKind>(), inAkkaCluster: false);

    [LongFact]
    public Task Akka_Cluster_members_converge_after_a_partition_if_none_is_downed() =>
        PartitionAndHealAsync(Enum.GetValues<PartitionLength>(), Enum.GetValues<PartitionKind>(), inAkkaCluster: true);

    /// <summary>
    /// Partitions of the same length run concurrently to save time, but heal one at a time because healing is timed. Different lengths run
    /// separately, because failure detection and removal would add CPU load to the measurement.
    /// </summary>
    private async Task PartitionAndHealAsync(PartitionLength[] lengths, PartitionKind[] kinds, bool inAkkaCluster)
    {
        foreach (var length in lengths)
        {
            var started = kinds.Select(kind => StartPartitionAsync(length, kind, inAkkaCluster)).ToArray();
            try
            {
                foreach (var partition in await Task.WhenAll(started))
                {
                    await Eventually.HoldsAsync(partition.Name, WaitTimeout, () =>
                        UnmetConditionAsync(partition.Cluster, partition.Length)
                    );
                    await HealAsync(partition);
                    Assert.Equal(partition.Incarnations, await IncarnationsAsync(partition.Cluster));
                }
            }
            finally
            {
                await Task.WhenAll(
                    started
                        .Where(partition => partition.IsCompletedSuccessfully)
                        .Select(async partition => await (await partition).Cluster.DisposeAsync())
                );
            }
        }
    }

    private async Task<ClusterPartition> StartPartitionAsync(PartitionLength length, PartitionKind kind, bool inAkkaCluster)
    {
        var name = $"{kind}, {length}{(inAkkaCluster ? ", Akka.Cluster" : "")}";
        var network = new ProxyNetwork();
        var cluster = await StartAsync(length, network, inAkkaCluster);
        try
        {
            var incarnations = await IncarnationsAsync(cluster);
            IsolateFirstNode(network, cluster, kind);
            await ChangeBothSidesAsync(cluster, name);
            return new ClusterPartition(name, length, cluster, network, incarnations);
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    private static async Task<ProcessCluster> StartAsync(PartitionLength length, ProxyNetwork network, bool inAkkaCluster)
    {
        var hocon = $"{SmallLog}\npresence.removed-after = {(length == PartitionLength.UntilRemoved ? "10 s" : "20 m")}";
        var cluster = await (
            inAkkaCluster ? ProcessCluster.StartInAkkaClusterAsync(3, hocon, network) : ProcessCluster.StartAsync(3, hocon, network)
        );
        await Task.WhenAll(cluster.Nodes.Select(node => node.AskAsync(it => it.Subscribe(Topics))));
        await Task.WhenAll(cluster.Nodes.Select((node, index) => node.AskAsync(it => it.TrackMany(Topics, $"before-{index}", 300))));
        await cluster.WaitForEqualListsAsync(Topics, WaitTimeout);
        return cluster;
    }

    private async Task HealAsync(ClusterPartition partition)
    {
        var cluster = partition.Cluster;
        var digests = await Task.WhenAll(cluster.Nodes.Select(node => node.AskAsync(it => it.Digest(Topics))));
        Assert.NotEqual(digests[0], digests[1]);
        Assert.Contains(await cluster.Nodes[1].AskAsync(it => it.Nodes()), node =>
            node.Address == cluster.Nodes[2].Address && node.State == nameof(NodeState.Up)
        );
        var healedAt = RunningTime.Now;
        partition.Network.Heal();
        await cluster.WaitForEqualListsAsync(Topics, WaitTimeout);

        var took = RunningTime.Between(healedAt);
        Figures.Print(output, $"partition ({partition.Name}): all lists equal {took.TotalSeconds:F2} s after the heal");
        await ProcessCluster.AssertDiffsMatchListsAsync(cluster.Nodes);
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
