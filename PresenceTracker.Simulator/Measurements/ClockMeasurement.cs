namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures the effect of a wall clock jump. It should affect only the incarnation counter of a starting process.</summary>
/// <remarks>
/// Runs the membership cores of five nodes. A running node uses only monotonic time, so a wall clock jump does not affect it. A starting
/// process takes the first part of its incarnation from the wall clock. Each node in turn is restarted with its clock wrong by the given
/// amount, and with a correct clock on its next restart.
/// </remarks>
internal sealed class ClockMeasurement()
    : Measurement(
        "clocks",
        "Restarts after a wall clock jump",
        "Five nodes restart in turn with a wrong clock. A running node uses only monotonic time."
    )
{
    private const int Nodes = 5;
    private const int Restarts = 40;
    private const string Reference = "all nodes down at +30 s (Phoenix)";

    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(15);

    private static readonly (string Name, TimeSpan Step)[] Steps =
    [
        ("an hour back", TimeSpan.FromHours(-1)),
        ("an hour ahead", TimeSpan.FromHours(1)),
        ("a year back", TimeSpan.FromDays(-365)),
        ("a year ahead", TimeSpan.FromDays(365)),
    ];

    public override MeasurementReport Run(Action<string> progress)
    {
        var figures = new List<Figure>();
        foreach (var (name, step) in Steps)
        {
            var (downs, rejoins) = Measure(step);
            progress(name);
            figures.AddRange(
                new Figure($"clock set {name}, {Restarts} restarts: other nodes down", $"{downs}", "0", Reference, downs == 0),
                new Figure(
                    $"clock set {name}, {Restarts} restarts: new process up everywhere",
                    $"{rejoins}",
                    $"{Restarts}",
                    Reference,
                    rejoins == Restarts
                )
            );
        }

        return new MeasurementReport([.. figures]);
    }

    private static (int Downs, int Rejoins) Measure(TimeSpan step)
    {
        var cluster = new MeasuredCluster(seed: 12, Nodes, SwimOptions.Lan, isMembershipOnly: true);
        cluster.Advance(Settling);
        var downs = 0;
        var rejoins = 0;
        for (var i = 0; i < Restarts; i++)
        {
            var former = cluster.Nodes[i / 2 % Nodes];
            cluster.Decided = (_, effect) =>
                downs += effect is MembershipEffect.NodeDown(var node) && node.Address != former.Address ? 1 : 0;
            var restarted = cluster.Restart(former, i % 2 == 0 ? step : -step);
            cluster.Advance(Settling);
            var self = restarted.Monitor.Self.Node;
            rejoins += cluster.Nodes.All(node =>
                node == restarted || node.Monitor.Members.Any(member => member.Node == self && member.State == MemberState.Up)
            )
                ? 1
                : 0;
        }

        return (downs, rejoins);
    }
}
