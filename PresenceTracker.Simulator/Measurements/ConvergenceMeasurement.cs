namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures how many digest rounds a change needs to reach all nodes when push is disabled.</summary>
/// <remarks>
/// Runs the gossip cores and shards of N nodes in a full mesh with push disabled, so only digest rounds spread changes (push-pull, fan-out
/// 2, 0.5 ms links). One node writes, and we count 200 ms intervals until the last node shows the change. Each node runs its own rounds
/// with jitter. They never stop, because the next change arrives within one interval. There are 1,000 changes each for 3, 10 and 50 nodes,
/// and fewer for other sizes. The theory assumes synchronous rounds with random partners. Loss is modeled in two ways. As in the theory, a
/// quarter of all contacts fail. In the harder case, each message is lost with that probability.
/// </remarks>
internal sealed class ConvergenceMeasurement()
    : Measurement(
        "convergence",
        "Rounds until all nodes have a change, using only digests",
        "A full mesh without pushes, with a fan-out of 2 and rounds of 200 ms. The theory loses whole contacts; losing single "
            + "messages is harder."
    )
{
    private const double LossRate = 0.25;
    private const int ChangesPerCluster = 50;

    // Long enough for the initial digest rounds to finish and for the nodes to become idle.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan LinkDelay = TimeSpan.FromMilliseconds(0.5);

    private static readonly GossipOptions Options = new() { ShardCount = 1, PushEnabled = false };

    // The model loses whole exchanges. Losing individual messages at the same rate makes more exchanges fail.
    private const string LostMessages =
        "an exchange has four to six messages, but the target comes from a model that loses whole contacts.";

    // The reference values come from a model with random partners: the p99 without loss and with 25% of exchanges lost.
    private static readonly Setting[] Settings =
    [
        new(3, 1_000, 2, 2, null),
        new(10, 1_000, 3, 4, (4, 5)),
        new(25, 400, 4, 5, null),
        new(50, 1_000, 5, 6, (5, 7)),
        new(100, 200, 5, 6, null),
        new(1_000, 50, 7, 9, (7, 9)),
    ];

    public override MeasurementReport Run(Action<string> progress)
    {
        var figures = new List<Figure>();
        var lines = new[] { new List<(double, double)>(), [], [], [], [] };
        foreach (var setting in Settings)
        {
            var (healthy, contacts, messages) = Measure(setting);
            progress(
                $"{setting.Nodes} nodes: {Text(healthy)}; a quarter of the contacts lost {Text(contacts)}, of the messages {Text(messages)}"
            );
            double[] plotted = [P99(healthy), setting.P99, P99(contacts), setting.LossyP99, P99(messages)];
            for (var i = 0; i < plotted.Length; i++)
            {
                lines[i].Add((setting.Nodes, plotted[i]));
            }

            if (setting.Targets is var (target, lossyTarget))
            {
                figures.Add(FigureOf($"rounds to all {setting.Nodes:n0} nodes, healthy, p99 of", healthy, target, setting.P99));
                figures.Add(
                    FigureOf(
                        $"rounds to all {setting.Nodes:n0} nodes, 25 % of contacts lost, p99 of",
                        contacts,
                        lossyTarget,
                        setting.LossyP99
                    )
                );
                figures.Add(
                    FigureOf(
                        $"rounds to all {setting.Nodes:n0} nodes, 25 % of messages lost, p99 of",
                        messages,
                        lossyTarget,
                        setting.LossyP99
                    ) with
                    {
                        WhyMissed = LostMessages,
                    }
                );
            }
        }

        return new MeasurementReport([.. figures])
        {
            Plots =
            [
                new Plot(
                    "rounds",
                    "Rounds until all nodes have a change (p99)",
                    new PlotAxis("nodes", IsLogarithmic: true),
                    new PlotAxis("rounds", IsLogarithmic: false),
                    [
                        new PlotLine("healthy", 0, IsReference: false, [.. lines[0]]),
                        new PlotLine("healthy, theory", 0, IsReference: true, [.. lines[1]]),
                        new PlotLine("25 % of contacts lost", 1, IsReference: false, [.. lines[2]]),
                        new PlotLine("25 % of contacts lost, theory", 1, IsReference: true, [.. lines[3]]),
                        new PlotLine("25 % of messages lost", 2, IsReference: false, [.. lines[4]]),
                    ]
                ),
            ],
        };
    }

    private static Figure FigureOf(string what, Sample sample, int target, int reference) =>
        new($"{what} {sample.Count:n0}", Sample.Text(P99(sample)), $"≤ {target}", $"{reference} (theory)", P99(sample) <= target);

    private static (Sample Healthy, Sample Contacts, Sample Messages) Measure(Setting setting)
    {
        var samples = new[] { new List<double>(), [], [] };
        for (var seed = 1UL; samples[0].Count < setting.Changes; seed++)
        {
            var changes = Math.Min(ChangesPerCluster, setting.Changes);
            var mesh = new GossipMesh(seed, setting.Nodes, LinkDelay, Options);
            mesh.Start(writers: 1);
            mesh.Advance(Settling);
            var prng = new Prng(seed);
            Measure(mesh, prng, changes, samples[0]);
            mesh.ContactLoss = LossRate;
            Measure(mesh, prng, changes, samples[1]);
            mesh.Loss = LossRate;
            Measure(mesh, prng, changes, samples[2]);
        }

        return (new Sample(samples[0]), new Sample(samples[1]), new Sample(samples[2]));
    }

    private static void Measure(GossipMesh mesh, Prng prng, int changes, List<double> rounds)
    {
        // The first change is not counted, because it only restarts the rounds of the idle nodes.
        for (var change = 0; change <= changes; change++)
        {
            mesh.Advance(Options.RoundInterval * prng.NextDouble());
            var took = mesh.Spread(mesh.Nodes[0]) / Options.RoundInterval;
            if (change > 0)
                rounds.Add(took);
        }
    }

    private static double P99(Sample sample) => sample.Quantile(0.99);

    private static string Text(Sample sample) =>
        $"{Sample.Text(sample.Mean)} / {Sample.Text(sample.Quantile(0.99))} / {Sample.Text(sample.Max)}";

    private sealed record Setting(int Nodes, int Changes, int P99, int LossyP99, (int Healthy, int LossRate)? Targets);
}
