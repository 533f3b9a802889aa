namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures the replication metadata that nodes retain in addition to live presences.</summary>
/// <remarks>
/// Runs two nodes with one shard. One holds 10,000 presences and then tracks and untracks others, a million operations in total, while the
/// second replicates them. In another pair, one node holds 100 presences while the second is restarted 1,000 times, each time as a new
/// process with ten presences. We count the entries in the causal context, the ranges beyond it, and the bytes in the operation log.
/// </remarks>
internal sealed class MetadataMeasurement()
    : Measurement("metadata", "Metadata retained after a million operations and after a thousand restarts", "Two nodes with one shard.")
{
    private const int Live = 10_000;
    private const int Operations = 1_000_000;
    private const int OperationsPerBatch = 2_000;
    private const int Restarts = 1_000;
    private const int LiveDuringRestarts = 100;

    private static readonly TimeSpan LinkDelay = TimeSpan.FromMilliseconds(0.5);
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BatchInterval = TimeSpan.FromMilliseconds(20);
    private static readonly PresenceSetOptions Limits = new();

    public override MeasurementReport Run(Action<string> progress)
    {
        var (churned, replica) = Churn();
        progress("a million operations are done");
        var restarted = Restart();
        progress("a thousand restarts are done");
        var logs = churned.Nodes.Select(node => node.Shards[0].Core.Set.LogBytes).ToList();
        return new MeasurementReport([
            .. ContextFigures(
                churned,
                "10⁶ operations with 10,000 live",
                "O(replicas + values) (DVVSet)",
                isComplete: churned.Nodes.All(node => node.Shards[0].View.Contexts[replica] == Live + Operations)
            ),
            new Figure(
                "largest operation log after that",
                $"{logs.Max():n0} B",
                $"≤ {Limits.OperationLogBytesMax:n0} B",
                "—",
                logs.Max() <= Limits.OperationLogBytesMax
            ),
            .. ContextFigures(restarted, "1,000 restarts of one", "fails after a week of restarts (Phoenix issue 179)"),
        ]);
    }

    private static (MeasuredGossip Cluster, ReplicaId Written) Churn()
    {
        var cluster = Create();
        var writer = cluster.Nodes[0];
        cluster.Track(writer, count: Live);
        cluster.Advance(Settling);
        for (var done = 0; done < Operations; done += OperationsPerBatch)
        {
            cluster.TrackAndUntrack(writer, OperationsPerBatch / 2);
            cluster.Advance(BatchInterval);
        }

        cluster.Advance(Settling);
        return (cluster, new ReplicaId(writer.StartedAs, 0, 0));
    }

    private static MeasuredGossip Restart()
    {
        var cluster = Create();
        cluster.Track(cluster.Nodes[0], count: LiveDuringRestarts);
        cluster.Advance(Settling);
        RestartPeer(cluster);
        cluster.Advance(Settling);
        return cluster;
    }

    /// <summary>Restarts the second node a thousand times. Each new process tracks ten presences.</summary>
    internal static void RestartPeer(MeasuredGossip cluster)
    {
        for (var restart = 0; restart < Restarts; restart++)
        {
            cluster.Restart(cluster.Nodes[1]);
            cluster.Track(cluster.Nodes[1], count: 10);
            cluster.Advance(BatchInterval);
        }
    }

    internal static MeasuredGossip Create() => new(seed: 19, nodes: 2, LinkDelay, new GossipOptions { ShardCount = 1 });

    private static Figure[] ContextFigures(MeasuredGossip cluster, string workload, string reference, bool isComplete = true)
    {
        var sets = cluster.Nodes.Select(node => node.Shards[0].Core.Set).ToList();
        var entries = sets.Select(set => set.Replicas.Ids.Count())
            .Concat(cluster.Nodes.Select(node => node.Shards[0].View.Contexts.Count))
            .ToList();
        var ranges = sets.Sum(set => set.Replicas.Ids.Count(replica => set.PositionOf(replica)!.Value.SnapshotReceivedTo != 0));
        return
        [
            new(
                $"context entries per node after {workload}",
                $"{entries.Max()}",
                "2",
                reference,
                isComplete && entries.All(count => count == 2)
            ),
            new("ranges outside those entries", $"{ranges}", "0", reference, ranges == 0),
        ];
    }
}
