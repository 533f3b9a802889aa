namespace PresenceTracker.Simulator.Measurements;

/// <summary>Repeats the experiments of the Lifeguard paper, in which some of 128 nodes are repeatedly blocked at the same time.</summary>
/// <remarks>
/// Runs the membership cores of 128 nodes. After 15 s, C nodes are blocked together for a duration D, repeatedly, with a gap I. A false
/// positive is a healthy node that another node marks down. <em>Partitioned</em> nodes neither send nor receive, but their timers keep
/// running, and the delayed messages are delivered at the end. Nothing indicates to them that the problem is local. This is harder than in
/// the paper, where a blocked agent sends no further probes. <em>Paused</em> nodes also have their timers delayed. By default, C is 4, 16
/// and 32, D is 33 s and I is 64 ms, for one minute; --full runs all 432 configurations of the paper for two minutes. Latency is measured
/// on the first 33 s block, until the first healthy node and until every healthy node marks a blocked node down. SWIM is our implementation
/// with a fixed suspicion timeout and without local health. It still sends updates in their own messages, and still includes the suspicion
/// in every message to a suspect.
/// </remarks>
internal sealed class LifeguardMeasurement()
    : Measurement(
        "lifeguard",
        "False positives and latency in the experiments of the Lifeguard paper",
        "Of 128 nodes, 4, 16 or 32 are repeatedly blocked for 33 s. A false positive is a healthy node that is marked down. The "
            + "timers of *partitioned* nodes keep running, which is harder than in the paper; those of *paused* nodes do not. SWIM is "
            + "our implementation with a fixed suspicion timeout and without local health."
    )
{
    private const int Nodes = 128;

    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(15);

    private static readonly Grid Paper = new(
        [1, 4, 8, 12, 16, 20, 24, 28, 32],
        [128, 512, 2_048, 8_192, 16_384, 32_768],
        [1, 4, 16, 64, 256, 1_024, 4_096, 16_384],
        TimeSpan.FromMinutes(2)
    );

    // Only the longest blocks, because a block shorter than the minimum suspicion timeout has no effect.
    private static readonly Grid DefaultGrid = new([4, 16, 32], [32_768], [64], TimeSpan.FromMinutes(1));

    private static readonly Variant[] Variants =
    [
        new(
            "SWIM, α = 5",
            new SwimOptions
            {
                SuspicionAlpha = 5,
                SuspicionBeta = 1,
                LocalHealthMax = 1,
            },
            "100 %",
            "100 %"
        ),
        new("Lifeguard, α = 5, β = 6", new SwimOptions { SuspicionAlpha = 5 }, "1.53 %", "1.89 %"),
        new("Lifeguard, α = 4, β = 6 (default)", SwimOptions.Lan, "3.2 %", "4.8 %"),
    ];

    public override MeasurementReport Run(Action<string> progress) => Run(DefaultGrid, progress);

    public override MeasurementReport RunInFull(Action<string> progress) => Run(Paper, progress);

    private static MeasurementReport Run(Grid grid, Action<string> progress)
    {
        var outcomes = Variants.Select(variant => Measure(variant, grid, progress)).ToList();
        var (swim, lifeguard, shipped) = (outcomes[0], outcomes[1], outcomes[2]);
        var rows = outcomes.Select(outcome =>
            ImmutableArray.Create(
                outcome.Variant.Name,
                $"{outcome.Partitioned.Total:n0}",
                Sample.Percent(outcome.Partitioned.Total, swim.Partitioned.Total),
                $"{outcome.Partitioned.AtHealthy:n0}",
                Sample.Percent(outcome.Partitioned.AtHealthy, swim.Partitioned.AtHealthy),
                outcome.Variant.Paper,
                outcome.Variant.PaperAtHealthy,
                outcome == shipped ? $"{outcome.Paused.Total:n0}" : "—",
                Text(outcome.First, 0.5),
                Text(outcome.First, 0.99),
                Text(outcome.All, 0.5),
                Text(outcome.All, 0.99)
            )
        );
        return new MeasurementReport(
            [
                new Figure(
                    "false positives of Lifeguard (α = 5) where nodes are partitioned, relative to SWIM",
                    Sample.Percent(lifeguard.Partitioned.Total, swim.Partitioned.Total),
                    "≤ 3 %",
                    "1.53 %",
                    lifeguard.Partitioned.Total <= 0.03 * swim.Partitioned.Total
                ),
                new Figure(
                    "the same at healthy nodes",
                    Sample.Percent(lifeguard.Partitioned.AtHealthy, swim.Partitioned.AtHealthy),
                    "≤ 2 %",
                    "1.89 %",
                    lifeguard.Partitioned.AtHealthy <= 0.02 * swim.Partitioned.AtHealthy
                ),
                new Figure(
                    "false positives of Lifeguard (default) where nodes are paused",
                    $"{shipped.Paused.Total}",
                    "0",
                    "—",
                    shipped.Paused.Total == 0
                ),
                LatencyFigure("median", 0.5, 1.05, "+0.1 %"),
                LatencyFigure("p99", 0.99, 1.1, "+5.5 %"),
            ],
            new ResultTable(
                "All cells together; the paper's shares are of its own SWIM; latency in s",
                [
                    "detector",
                    "false positives, partitioned",
                    "of SWIM",
                    "at healthy nodes",
                    "of SWIM",
                    "the paper",
                    "the paper, at healthy nodes",
                    "false positives, paused",
                    "first detection, median",
                    "first detection, p99",
                    "everywhere, median",
                    "everywhere, p99",
                ],
                [.. rows]
            )
        )
        {
            Plots =
            [
                new Plot(
                    "false-positives",
                    "False positives, by nodes that are partitioned together",
                    new PlotAxis("partitioned nodes, of 128", IsLogarithmic: false),
                    new PlotAxis("false positives + 1 (log scale)", IsLogarithmic: true),
                    [
                        .. outcomes.Select(
                            (outcome, i) =>
                                new PlotLine(
                                    outcome.Variant.Name,
                                    i,
                                    IsReference: false,
                                    [.. outcome.ByConcurrency.Select(point => ((double)point.Key, point.Value + 1.0))]
                                )
                        ),
                    ]
                ),
            ],
        };

        Figure LatencyFigure(string name, double share, double limit, string reference)
        {
            var ratio = new Sample(lifeguard.First).Quantile(share) / new Sample(swim.First).Quantile(share);
            return new Figure(
                $"first detection of Lifeguard (α = 5) against SWIM, {name}",
                $"{(ratio - 1) * 100:+0.0;-0.0} %",
                $"≤ +{(limit - 1) * 100:f0} %",
                reference,
                ratio <= limit
            );
        }
    }

    private static Outcome Measure(Variant variant, Grid grid, Action<string> progress)
    {
        var outcome = new Outcome(variant);
        foreach (var concurrency in grid.Concurrencies)
        {
            var before = outcome.Partitioned.Total;
            var cells = grid.Durations.SelectMany(duration =>
                grid.Gaps.Select(gap => new Cell(concurrency, TimeSpan.FromMilliseconds(duration), TimeSpan.FromMilliseconds(gap)))
            );

            // Each cell of the parameter grid has its own seed, so running them in parallel does not change the results.
            foreach (var (cell, partitioned, paused) in cells.AsParallel().AsOrdered().Select(cell => Measure(variant, cell, grid.RunTime)))
            {
                outcome.Partitioned += partitioned.Count;
                outcome.Paused += paused;
                if (cell.Duration.TotalMilliseconds == grid.Durations[^1])
                {
                    outcome.First.AddRange(partitioned.Times.Select(seen => seen[0]));
                    outcome.All.AddRange(partitioned.Times.Where(seen => seen.Count == Nodes - concurrency).Select(seen => seen[^1]));
                }
            }

            outcome.ByConcurrency[concurrency] = outcome.Partitioned.Total - before;
            progress(
                $"{variant.Name}: {concurrency} nodes blocked: {outcome.ByConcurrency[concurrency]} false positives where they "
                    + $"are partitioned"
            );
        }

        return outcome;
    }

    private static (Cell Cell, (Count Count, List<List<double>> Times) Partitioned, Count Paused) Measure(
        Variant variant,
        Cell cell,
        TimeSpan runTime
    ) =>
        (
            cell,
            Experiment(Settled(variant, cell), cell, runTime),
            variant == Variants[^1] ? Experiment(Settled(variant, cell), cell, runTime, isPaused: true).Count : new Count(0, 0)
        );

    private static MeasuredCluster Settled(Variant variant, Cell cell)
    {
        var cluster = new MeasuredCluster(cell.Seed, Nodes, variant.Swim, isMembershipOnly: true);
        cluster.Advance(Settling);
        return cluster;
    }

    /// <returns>
    /// The false positives and, for each blocked node, the times at which healthy nodes marked it down during the first block.
    /// </returns>
    internal static (Count Count, List<List<double>> Times) Experiment(
        MeasuredCluster cluster,
        Cell cell,
        TimeSpan runTime,
        bool isPaused = false
    )
    {
        var blocked = cluster.Prng.Pick(cluster.Nodes, cell.Concurrency);
        var slots = new SortedSet<int>(blocked.Select(node => node.Slot));
        var times = new SortedDictionary<NodeId, List<double>>();
        var count = new Count(0, 0);
        var begin = cluster.Now;
        cluster.Decided = (observer, effect) =>
        {
            if (effect is not MembershipEffect.NodeDown(var node))
            {
                return;
            }

            if (!slots.Contains(SimulatedCluster.SlotOf(node.Address)))
            {
                count += new Count(1, slots.Contains(observer.Slot) ? 0 : 1);
            }
            else if (cluster.Now - begin <= cell.Duration && !slots.Contains(observer.Slot))
            {
                times.TryAdd(node, []);
                times[node].Add((cluster.Now - begin).TotalSeconds);
            }
        };
        while (cluster.Now < begin + runTime)
        {
            if (isPaused)
            {
                blocked.ForEach(node => node.Pause());
            }
            else
            {
                cluster.Isolate(blocked, cell.Duration);
            }

            cluster.Advance(cell.Duration);
            blocked.ForEach(node => node.Resume());
            cluster.Advance(cell.Gap);
        }

        return (count, [.. times.Values]);
    }

    private static string Text(IEnumerable<double> seconds, double quantile) => Sample.Text(new Sample(seconds).Quantile(quantile));

    /// <summary>A count of false positives.</summary>
    /// <param name="AtHealthy">Those reported by nodes that are never blocked.</param>
    internal readonly record struct Count(int Total, int AtHealthy)
    {
        public static Count operator +(Count left, Count right) => new(left.Total + right.Total, left.AtHealthy + right.AtHealthy);
    }

    /// <summary>The parameter values to combine. Durations and gaps are in milliseconds.</summary>
    /// <param name="RunTime">The length of each experiment.</param>
    private sealed record Grid(
        ImmutableArray<int> Concurrencies,
        ImmutableArray<int> Durations,
        ImmutableArray<int> Gaps,
        TimeSpan RunTime
    );

    internal sealed record Cell(int Concurrency, TimeSpan Duration, TimeSpan Gap)
    {
        /// <summary>Differs between cells, but is the same for every detector variant.</summary>
        public ulong Seed => (ulong)((Concurrency * Duration.Ticks) + Gap.Ticks);
    }

    /// <param name="Paper">The paper's false positives relative to SWIM.</param>
    private sealed record Variant(string Name, SwimOptions Swim, string Paper, string PaperAtHealthy);

    private sealed class Outcome(Variant variant)
    {
        public Variant Variant { get; } = variant;

        /// <summary>False positives when the blocked nodes are partitioned.</summary>
        public Count Partitioned { get; set; }

        /// <summary>False positives when the blocked nodes are paused.</summary>
        public Count Paused { get; set; }

        /// <summary>False positives by the number of partitioned nodes.</summary>
        public SortedDictionary<int, int> ByConcurrency { get; } = [];

        /// <summary>Seconds until the first healthy node marks a blocked node down.</summary>
        public List<double> First { get; } = [];

        /// <summary>Seconds until all healthy nodes have marked it down.</summary>
        public List<double> All { get; } = [];
    }
}
