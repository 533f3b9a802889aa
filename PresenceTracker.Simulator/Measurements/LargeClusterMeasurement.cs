namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures complete nodes in an overlay: idle traffic, propagation time, and delivery after half of the nodes fail.</summary>
/// <remarks>
/// Runs complete nodes with default options, except for one shard and an address book of twice the cluster size. They start within 2 s, and
/// links have a delay of 0.2 ms plus 0.3 ms on average. Idle traffic is measured for one minute, starting 30 s after the last change. A
/// change is one presence tracked on a random node. Finally, half of the largest cluster is killed at once, which closes those connections,
/// and random survivors make 1,000 changes, 10 ms apart. <em>Reliability</em> is the mean share of survivors that receive a change by
/// broadcast. It is measured again two cycles later with 100 more changes. <em>Redundancy</em> is the number of duplicate payloads. The
/// default is up to 200 nodes; --full uses up to 1,000 and takes most of an hour.
/// </remarks>
internal sealed class LargeClusterMeasurement()
    : Measurement(
        "large-clusters",
        "Complete nodes in an overlay",
        "Each node has one shard. Reliability and redundancy are defined as in overlay and tree."
    )
{
    private const int Changes = 200;
    private const double GrowthTarget = 1.1;
    private const double RedundancyTarget = 0.1;
    private const double FullViewTarget = 0.99;
    private const double ReliabilityTarget = 0.999;

    // Long enough for the last change's announcements, prunes and digest rounds to finish.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan IdleDuration = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ChangeInterval = TimeSpan.FromSeconds(1);

    public override MeasurementReport Run(Action<string> progress) => Run([100, 200], progress);

    public override MeasurementReport RunInFull(Action<string> progress) => Run([100, 500, 1_000], progress);

    private static MeasurementReport Run(int[] sizes, Action<string> progress)
    {
        var costs = new List<Cost>();
        foreach (var nodes in sizes)
        {
            costs.Add(Measure(nodes, isLargest: nodes == sizes[^1]));
            progress(
                $"{nodes:n0} nodes: {Sample.Text(costs[^1].IdleBytes, 0)} B/s when idle, a change after "
                    + $"{Sample.Text(costs[^1].Spread.Quantile(0.99), 1)} ms"
            );
        }

        var growth = costs[^1].IdleBytes / costs[0].IdleBytes;
        var overlay = costs[^1].Overlay!;
        return new MeasurementReport(
            [
                new Figure(
                    $"bytes of an idle node, {sizes[^1]:n0} nodes against {sizes[0]}",
                    Sample.Text(growth),
                    $"≤ {Sample.Text(GrowthTarget, 1)}",
                    "10 (digests of all nodes)",
                    growth <= GrowthTarget
                ),
                new Figure(
                    $"{overlay.Nodes:n0} complete nodes, half of them killed: reliability of 1,000 changes",
                    Percent(overlay.Reliability),
                    $"≥ {Percent(ReliabilityTarget)}",
                    "almost no visible impact (HyParView)",
                    overlay.Reliability >= ReliabilityTarget
                )
                {
                    WhyMissed = "a node that lost all of its neighbors gets changes only through digests until it finds new ones.",
                },
                new Figure(
                    "the same of 100 changes two cycles later",
                    Percent(overlay.Healed),
                    "100 %",
                    "1 to 2 cycles (HyParView)",
                    overlay.Healed == 1
                ),
                new Figure(
                    "before that, nodes with a full active view",
                    Percent(overlay.FullShare),
                    $"≥ {Percent(FullViewTarget)}",
                    "almost all have 5 (HyParView)",
                    overlay.FullShare >= FullViewTarget
                ),
                new Figure("before that, symmetric links", Percent(overlay.SymmetricShare), "100 %", "—", overlay.SymmetricShare == 1),
                new Figure(
                    "before that, nodes in one component",
                    $"{overlay.Component:n0}",
                    $"{overlay.Nodes:n0}",
                    "—",
                    overlay.Component == overlay.Nodes
                ),
                new Figure(
                    $"redundancy of {Changes} changes of many senders, {overlay.Nodes:n0} complete nodes",
                    Sample.Text(costs[^1].Redundancy, 4),
                    $"≤ {RedundancyTarget}",
                    "0 (Plumtree)",
                    costs[^1].Redundancy <= RedundancyTarget
                ),
            ],
            new ResultTable(
                "Traffic per node, and the time until all nodes show a change",
                [
                    "nodes",
                    "messages/s when idle",
                    "bytes/s when idle",
                    "messages of a change",
                    "bytes of a change",
                    "median ms",
                    "p99 ms",
                    "max ms",
                ],
                [
                    .. costs.Select(cost =>
                        ImmutableArray
                            .Create(
                                $"{cost.Nodes:n0}",
                                Sample.Text(cost.IdleMessages),
                                Sample.Text(cost.IdleBytes, 0),
                                Sample.Text(cost.ChangeMessages),
                                Sample.Text(cost.ChangeBytes, 0)
                            )
                            .AddRange(cost.Spread.Cells(1))
                    ),
                ]
            )
        );
    }

    private static Cost Measure(int nodes, bool isLargest)
    {
        var cluster = new MeasuredCluster(seed: 50, nodes, SwimOptions.Lan);

        // The first changes build the broadcast tree.
        Change(Changes / 2);
        cluster.Advance(Settling);
        var (messages, bytes) = (cluster.MessagesSent, cluster.BytesSent);
        cluster.Advance(IdleDuration);
        var idle = (
            Messages: (cluster.MessagesSent - messages) / IdleDuration.TotalSeconds / nodes,
            Bytes: (cluster.BytesSent - bytes) / IdleDuration.TotalSeconds / nodes
        );
        (messages, bytes) = (cluster.MessagesSent, cluster.BytesSent);
        var (sent, delivered) = (cluster.PayloadsSent, cluster.PayloadsDelivered);
        var spread = Change(Changes);
        var seconds = Changes * ChangeInterval.TotalSeconds;
        var redundancy = ((double)(cluster.PayloadsSent - sent) / (cluster.PayloadsDelivered - delivered)) - 1;
        return new Cost(
            nodes,
            idle.Messages,
            idle.Bytes,
            ((cluster.MessagesSent - messages) / (double)nodes / Changes) - (idle.Messages * seconds / Changes),
            ((cluster.BytesSent - bytes) / (double)nodes / Changes) - (idle.Bytes * seconds / Changes),
            spread,
            redundancy,
            isLargest ? LargeClusterOverlay.Measure(cluster) : null
        );

        Sample Change(int count)
        {
            var times = new List<double>();
            for (var change = 0; change < count; change++)
            {
                var took = cluster.Spread(cluster.Prng.Pick(cluster.Nodes));
                times.Add(took.TotalMilliseconds);
                cluster.Advance(took < ChangeInterval ? ChangeInterval - took : TimeSpan.Zero);
            }

            return new Sample(times);
        }
    }

    private static string Percent(double share) => $"{Sample.Text(share * 100)} %";

    /// <summary>The cost per node. The cost of a change excludes idle traffic.</summary>
    /// <param name="Overlay">Measured only for the largest cluster.</param>
    private sealed record Cost(
        int Nodes,
        double IdleMessages,
        double IdleBytes,
        double ChangeMessages,
        double ChangeBytes,
        Sample Spread,
        double Redundancy,
        LargeClusterOverlay? Overlay
    );
}
