namespace PresenceTracker.Simulator.Measurements;

/// <summary>Counts the healthy nodes that are wrongly marked down while some nodes of an overlay are partitioned.</summary>
/// <remarks>
/// Runs complete nodes as in large-clusters. 16 of them are partitioned together for 33 s, repeatedly for 100 s. SWIM is configured as in
/// lifeguard. The default is 128 nodes; --full uses 500.
/// </remarks>
internal sealed class LargeClusterSuspicionMeasurement()
    : Measurement(
        "large-cluster-suspicions",
        "False positives in a Lifeguard experiment, in an overlay",
        "The nodes are partitioned together for 33 s, repeatedly for 100 s."
    )
{
    private const int PartitionedNodes = 16;
    private const int Partitions = 3;

    private static readonly TimeSpan PartitionDuration = TimeSpan.FromSeconds(33);
    private static readonly TimeSpan PartitionGap = TimeSpan.FromMilliseconds(64);

    public override MeasurementReport Run(Action<string> progress) => Run(nodes: 128, progress);

    public override MeasurementReport RunInFull(Action<string> progress) => Run(nodes: 500, progress);

    private static MeasurementReport Run(int nodes, Action<string> progress)
    {
        var swim = CountFalsePositives(
            nodes,
            new SwimOptions
            {
                SuspicionAlpha = 5,
                SuspicionBeta = 1,
                LocalHealthMax = 1,
            }
        );
        progress($"SWIM: {swim.Total} false positives, {swim.AtHealthy} at healthy nodes");
        var lifeguard = CountFalsePositives(nodes, new SwimOptions { SuspicionAlpha = 5 });
        progress($"Lifeguard: {lifeguard.Total} and {lifeguard.AtHealthy}");
        return new MeasurementReport([
            new Figure(
                $"false positives of Lifeguard (α = 5) where {PartitionedNodes} of {nodes} nodes are partitioned, relative to SWIM",
                Sample.Percent(lifeguard.Total, swim.Total),
                "≤ 3 %",
                "1.53 % (128 nodes)",
                lifeguard.Total <= 0.03 * swim.Total
            ),
            new Figure(
                "the same at healthy nodes",
                Sample.Percent(lifeguard.AtHealthy, swim.AtHealthy),
                "≤ 2 %",
                "1.89 % (128 nodes)",
                lifeguard.AtHealthy <= 0.02 * swim.AtHealthy
            ),
        ]);
    }

    private static LifeguardMeasurement.Count CountFalsePositives(int nodes, SwimOptions swim) =>
        LifeguardMeasurement
            .Experiment(
                new MeasuredCluster(seed: 9, nodes, swim),
                new LifeguardMeasurement.Cell(PartitionedNodes, PartitionDuration, PartitionGap),
                Partitions * (PartitionDuration + PartitionGap)
            )
            .Count;
}
