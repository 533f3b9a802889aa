namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures the time until all nodes of an overlay have marked a killed node down.</summary>
/// <remarks>
/// Runs complete nodes as in large-clusters. One node at a time is killed at a random moment and restarted. Its machine closes and refuses
/// connections, so its peers notice immediately. In a second experiment, half of 128 nodes lose power together, in ten new clusters. No
/// connection closes, and many of them fail together with every node that probed them. By default, 30 of 128 nodes are killed; --full kills
/// 100 of 500 and takes most of an hour.
/// </remarks>
internal sealed class LargeClusterDeathMeasurement()
    : Measurement(
        "large-cluster-deaths",
        "Time from killing a node to its leaves on all other nodes, in an overlay",
        "A killed node's connections close. After a power loss, they do not."
    )
{
    private const double Target = 16.5;
    private const int Failures = 10;

    public override MeasurementReport Run(Action<string> progress) => Run(nodes: 128, deaths: 30, progress);

    public override MeasurementReport RunInFull(Action<string> progress) => Run(nodes: 500, deaths: 100, progress);

    private static MeasurementReport Run(int nodes, int deaths, Action<string> progress)
    {
        var cluster = new MeasuredCluster(seed: 7, nodes, SwimOptions.Lan);
        var times = new List<double>();
        for (var death = 1; death <= deaths; death++)
        {
            var killed = cluster.Prng.Pick(cluster.Nodes);
            times.Add(cluster.Kill(killed).TotalSeconds);
            cluster.Restart(killed);
            cluster.AdvanceUntilOverlayFormed();
            cluster.Advance(TimeSpan.FromSeconds(cluster.Prng.NextDouble()));
            if (death % 10 == 0)
                progress($"{death} of {deaths} killed: {new Sample(times).Summary()} s");
        }

        var sample = new Sample(times);
        return new MeasurementReport(
            [
                new Figure(
                    $"one of {nodes} nodes killed, to leaves on all others, p99 of {deaths}",
                    $"{Sample.Text(sample.Quantile(0.99))} s",
                    $"≤ {Sample.Text(Target, 1)} s",
                    "≈ 13.8 s (memberlist)",
                    sample.Quantile(0.99) <= Target
                ),
            ],
            new ResultTable(
                "Seconds from the power loss of half of 128 nodes to their leaves on all other nodes",
                ["preset", "median", "most"],
                [MassFailures("lan", SwimOptions.Lan, progress), MassFailures("wan", SwimOptions.Wan, progress)]
            )
        );
    }

    private static ImmutableArray<string> MassFailures(string preset, SwimOptions swim, Action<string> progress)
    {
        var times = new List<double>();
        for (ulong seed = 1; seed <= Failures; seed++)
        {
            var cluster = new MeasuredCluster(seed, nodes: 128, swim, refusesConnections: false);
            cluster.Advance(TimeSpan.FromMinutes(1));
            times.Add(cluster.PowerOff([.. cluster.Nodes.Where((_, slot) => slot % 2 == 0)]).TotalSeconds);
        }

        var sample = new Sample(times);
        progress($"half of 128 nodes silent, preset {preset}: {sample.Summary()} s");
        return [preset, Sample.Text(sample.Quantile(0.5), 1), Sample.Text(sample.Quantile(1), 1)];
    }
}
