using PresenceTracker.Tests.Simulator;

namespace PresenceTracker.Tests.Protocol.Leases;

/// <summary>
/// Renews or ends one lease through random nodes, during partitions and shard crashes. The holder is the node that tracks the lease. It
/// yields (removes its presence) when it learns of a newer holder.
/// </summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class RandomLeaseTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    // Longer than the round trip of a request.
    private static readonly TimeSpan RoundTripTime = TimeSpan.FromMilliseconds(50);

    [Fact]
    public void Lease_renewed_through_all_nodes_during_partitions_and_crashes_ends_up_listed_once() =>
        SeededRuns.Play(output, "RENEWED_LEASE", nameof(RandomLeaseTests), [], RenewEverywhere, runsByDefault: 1_000);

    [Fact]
    public void After_partitions_an_ended_lease_is_not_listed_and_a_renewed_lease_is_listed_once() =>
        SeededRuns.Play(output, "ENDED_LEASE", nameof(RandomLeaseTests), [], RenewOrEnd, runsByDefault: 1_000);

    private static IEnumerable<string> RenewEverywhere(ulong seed)
    {
        var cluster = new LeaseCluster(nodes: 3 + (int)(seed % 3), seed);
        for (var step = 0; step < 40; step++)
        {
            var node = cluster.Nodes[cluster.Random(cluster.Nodes.Count)];
            switch (cluster.Random(10))
            {
                case 0:
                    cluster.Isolate(node);
                    break;
                case 1 or 2:
                    cluster.Heal();
                    break;
                case 3:
                    node.Crash();
                    break;
                default:
                    node.Renew();
                    break;
            }

            cluster.Run(TimeSpan.FromMilliseconds(cluster.Random(4) == 0 ? cluster.Random(5_000) : cluster.Random(50)));
        }

        // The partitions can have lasted longer than the lease.
        cluster.Heal();
        cluster.RunUntilConnected();
        cluster.Nodes[0].Renew();
        cluster.Run(5 * Second);

        var holders = cluster.Nodes.Select(node => node.Listed.Count == 1 ? node.Listed.Single().Ref : $"{node.Listed.Count} presences");
        Assert.True(holders.Distinct().Count() == 1 && cluster.Nodes[0].Listed.Count == 1, $"{cluster}");
        return [];
    }

    private static IEnumerable<string> RenewOrEnd(ulong seed)
    {
        var cluster = new LeaseCluster(nodes: 3 + (int)(seed % 3), seed);
        var end = cluster.Now + (LeaseCluster.Duration / 2);
        bool? isKept = false;
        while (cluster.Now < end)
        {
            var node = cluster.Nodes[cluster.Random(cluster.Nodes.Count)];
            switch (cluster.Random(8))
            {
                case 0 or 1:
                    cluster.Isolate(node);
                    break;
                case 2:
                    cluster.Heal();
                    break;
                case 3 or 4 or 5:
                    node.Renew(_ => isKept = true);
                    cluster.Run(Second + RoundTripTime);
                    break;
                default:
                    // An unacknowledged end may have taken effect on some nodes.
                    isKept = TryEndThroughAnyNode(cluster) ? false : null;
                    break;
            }

            cluster.Run(RoundTripTime + TimeSpan.FromMilliseconds(cluster.Random(4) == 0 ? cluster.Random(9_000) : 0));
        }

        // Less than one lease duration has passed, so nothing has expired.
        cluster.Heal();
        cluster.RunUntilConnected();

        var listed = cluster.Nodes.Select(node => string.Join(", ", node.Listed.Select(presence => presence.Ref))).Distinct().ToList();
        Assert.True(
            listed.Count == 1 && (isKept is null || cluster.Nodes[0].Listed.Count == (isKept.Value ? 1 : 0)),
            $"{(isKept == true ? "kept" : "ended")}, but {cluster}"
        );
        return
        [
            isKept switch
            {
                true => "kept",
                false => "ended",
                null => "ended in part",
            },
        ];
    }

    /// <summary>Retries through other nodes, as a backend does when the holder has not answered.</summary>
    private static bool TryEndThroughAnyNode(LeaseCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            TrackStatus? ended = null;
            node.End(status => ended = status);
            cluster.Run(Second + RoundTripTime);
            if (ended is TrackStatus.Untracked or TrackStatus.NotTracked)
            {
                return true;
            }
        }

        return false;
    }
}
