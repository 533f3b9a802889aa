using PresenceTracker.Tests.Simulator;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Injects random faults into a cluster of up to eight nodes, and then lets it recover.
/// <see cref="PresenceTracker.Simulator.Checkers.MembershipOrder"/>
/// checks the order of each node's effects. MEMBERSHIP_RUNS sets the number of runs, and PRESENCE_SEED the first seed.
/// </summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class RandomMembershipTests(ITestOutputHelper output)
{
    private static readonly string[] RequiredCoverage =
    [
        "NodeUp",
        "NodeSuspected",
        "NodeTrusted",
        "NodeDown",
        "NodeReturned",
        "NodeRemoved",
        "NodeRenamed",
        "IncarnationRaised",
        "EpochRaised",
    ];

    // A node that is wrongly suspected of failure learns of it at its next probe with the suspecting node, and then refutes it. With N
    // nodes, that takes at most 2N - 1 probe periods, or longer if missed responses have slowed down the probing.
    private static readonly TimeSpan RefutedWithin = TimeSpan.FromSeconds(30);

    // Adds the longest suspicion timeout, which applies if too few nodes are left to confirm a suspicion.
    private static readonly TimeSpan DownWithin = RefutedWithin + SwimOptions.Lan.SuspicionMax(8);

    private static readonly string[] Addresses = ["a:1", "b:1", "c:1", "d:1", "e:1", "f:1", "g:1", "h:1"];

    [Fact]
    public void All_live_nodes_see_each_other_after_random_faults_stop()
    {
        if (
            SeededRuns.Play(output, "MEMBERSHIP", nameof(RandomMembershipTests), requiredCoverage: [], Run, runsByDefault: 500)
            is var (coverage, runs)
        )
        {
            Assert.All(RequiredCoverage, name => Assert.InRange(coverage.GetValueOrDefault(name), runs / 50, runs));
        }
    }

    private static IEnumerable<string> Run(ulong seed)
    {
        var prng = new Prng(seed);
        var cluster = new VirtualCluster(prng.NextUInt64());
        var removedAfter = TimeSpan.FromSeconds(prng.Next(2) == 0 ? 10 : 1200);
        cluster.Configure = options => options with { RemovedAfter = removedAfter };
        cluster.LossPercent = prng.Next(3) * 15;
        var seen = new List<MembershipEffect>();
        var epoch = 0;

        for (var i = 0; i < 40; i++)
        {
            InjectFault(cluster, prng, ref epoch);
            cluster.Run(TimeSpan.FromSeconds(prng.Next(prng.Next(10) == 0 ? 60 : 6)));
            Collect(cluster, seen);
        }

        cluster.LossPercent = 0;
        cluster.Heal();
        cluster.Nodes.ForEach(node => node.Resume());
        StartIfFree(cluster, "a:1", prng);
        cluster.Run(RefutedWithin);
        Assert.True(cluster.AllLiveNodesAreUp(), Describe(cluster));
        cluster.Run(DownWithin);
        Collect(cluster, seen);
        Assert.True(cluster.AllSeeEachOther(), Describe(cluster));
        return seen.Select(effect => effect.GetType().Name).Distinct();
    }

    private static void InjectFault(VirtualCluster cluster, Prng prng, ref int epoch)
    {
        var node = cluster.Nodes.Count == 0 ? null : cluster.Nodes[prng.Next(cluster.Nodes.Count)];
        var other = cluster.Nodes.Count == 0 ? null : cluster.Nodes[prng.Next(cluster.Nodes.Count)];
        switch (prng.Next(11))
        {
            case 0 or 1 or 2:
                StartIfFree(cluster, Addresses[prng.Next(Addresses.Length)], prng);
                break;
            case 3 when node is not null:
                cluster.Kill(node);
                break;
            case 4 when node is { IsSuspended: false }:
                cluster.Leave(node);
                break;
            case 5 when node is not null:
                node.Suspend();
                break;
            case 6 when node is not null:
                node.Resume();
                break;
            case 7 when node != other:
                cluster.Partition(node!, other!);
                break;
            case 8 when node != other:
                cluster.PartitionOneWay(node!, other!);
                break;
            case 9:
                cluster.Heal();
                break;
            case 10 when node is not null:
                node.Feed(new MembershipInput.ShardEpochCompleted(new ShardEpoch(prng.Next(8), ++epoch, prng.NextUInt64())));
                break;
        }
    }

    // The counter in a node's id normally comes from its clock, so a random one simulates a wrong clock on every machine.
    private static void StartIfFree(VirtualCluster cluster, string address, Prng prng)
    {
        if (cluster.Nodes.Exists(node => node.Address == address))
            return;
        cluster.Start(address, 1000 + (ulong)prng.Next(1000), "a:1", "b:1");
    }

    private static void Collect(VirtualCluster cluster, List<MembershipEffect> seen)
    {
        foreach (var node in cluster.Nodes)
        {
            Assert.Null(node.StopCause);
            seen.AddRange(node.Events);
            node.Events.Clear();
        }
    }

    private static string Describe(VirtualCluster cluster) =>
        string.Join(
            Environment.NewLine,
            cluster.Nodes.Select(node =>
                $"{node.Core.Self.Node} sees "
                + string.Join(", ", node.Core.Members.Select(view => $"{view.Node}/{view.Refutation} {view.State}"))
            )
        );
}
