namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures the failure detector's traffic in an idle cluster.</summary>
/// <remarks>
/// Runs the membership cores of a healthy full mesh with default options, and counts every message for two minutes. In an overlay, each
/// neighbor is probed in every period (see large-clusters).
/// </remarks>
internal sealed class IdleMeasurement()
    : Measurement("idle", "Failure detector messages in an idle cluster", "A healthy full mesh, for two minutes.")
{
    private const double Target = 2.2;

    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Duration = TimeSpan.FromMinutes(2);
    private static readonly int[] Sizes = [3, 10, 50, 128];

    public override MeasurementReport Run(Action<string> progress)
    {
        var figures = new List<Figure>();
        foreach (var nodes in Sizes)
        {
            var cluster = new MeasuredCluster(seed: 18, nodes, SwimOptions.Lan, isMembershipOnly: true);
            cluster.Advance(Settling);
            var before = cluster.MessagesSent;
            cluster.Advance(Duration);
            var sent = cluster.MessagesSent - before;
            var perNodeAndPeriod = sent / (Duration / SwimOptions.Lan.ProtocolPeriod) / nodes;
            progress($"{nodes} nodes: {Sample.Text(perNodeAndPeriod)}");
            figures.Add(
                new Figure(
                    $"messages per node and period, {nodes} nodes",
                    Sample.Text(perNodeAndPeriod),
                    $"≤ {Target}",
                    "2.0 (SWIM)",
                    perNodeAndPeriod <= Target
                )
            );
        }

        return new MeasurementReport([.. figures]);
    }
}
