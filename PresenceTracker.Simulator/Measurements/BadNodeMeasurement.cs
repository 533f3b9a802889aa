namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures how one node with a faulty network affects a cluster of 100.</summary>
internal sealed class BadNodeMeasurement()
    : Measurement(
        "bad-nodes",
        "One faulty node among 100 (G10)",
        "Runs the membership cores of 100 nodes in a full mesh with default options, in five clusters per case. For five minutes, one "
            + "node either loses 80 % of its traffic in both directions, or cannot receive or cannot send for 20 s of every 40 s. "
            + "We count how "
            + "often a healthy node marks a healthy node, or the faulty one, as down. "
            + "The faulty node may be marked down once per fault (one or "
            + "eight times)."
    )
{
    private const int Nodes = 100;
    private const int Clusters = 5;
    private const double Loss = 0.8;

    // An ordinary node, not a seed.
    private const int BadSlot = 50;

    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Faulty = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan FlipInterval = TimeSpan.FromSeconds(20);

    public override MeasurementReport Run(Action<string> progress)
    {
        var figures = new List<Figure>();
        var rows = new List<ImmutableArray<string>>();
        Measure("80 % of its messages lost", 1, (cluster, _) => (from, to) => IsBad(from, to) && cluster.Prng.Chance(Loss));
        Measure("cannot receive for 20 s of 40 s", 8, (cluster, begin) => (_, to) => to == BadSlot && IsOff(cluster.Now - begin));
        Measure("cannot send for 20 s of 40 s", 8, (cluster, begin) => (from, _) => from == BadSlot && IsOff(cluster.Now - begin));
        return new MeasurementReport(
            [.. figures],
            new ResultTable(
                "Down at healthy nodes in five minutes",
                [
                    "the faulty node",
                    "healthy nodes down",
                    "the faulty node down, per observer: mean / max",
                    "by the faulty node: healthy nodes down, per cluster",
                    "all up again after the end, max",
                ],
                [.. rows]
            )
        );

        void Measure(string name, int faults, Func<MeasuredCluster, MonotonicTime, Func<int, int, bool>> isLost)
        {
            var (healthy, bad, byBad, back) = MeasureAll(isLost);
            progress(name);
            rows.Add([
                name,
                $"{healthy}",
                $"{Sample.Text(bad.Mean)} / {bad.Max:f0}",
                Sample.Text((double)byBad / Clusters, 1),
                $"{Sample.Text(back)} s",
            ]);
            figures.Add(
                new Figure(
                    $"G10: {name}: healthy nodes down · faulty node down, max per observer",
                    $"{healthy} · {bad.Max:f0}",
                    $"0 · ≤ {faults}",
                    "memberlist oscillates, Akka removes healthy nodes (Rapid paper)",
                    healthy == 0 && bad.Max <= faults
                )
            );
        }
    }

    private static bool IsBad(int from, int to) => from == BadSlot || to == BadSlot;

    private static bool IsOff(TimeSpan passed) => (passed.Ticks / FlipInterval.Ticks) % 2 == 0;

    private static (int Healthy, Sample Bad, int ByBad, double Back) MeasureAll(
        Func<MeasuredCluster, MonotonicTime, Func<int, int, bool>> isLost
    )
    {
        var healthy = 0;
        var byBad = 0;
        var bad = new List<double>();
        var back = 0.0;
        for (var seed = 1UL; seed <= Clusters; seed++)
        {
            var cluster = new MeasuredCluster(seed, Nodes, SwimOptions.Lan, isMembershipAlone: true);
            cluster.Pass(Settling);
            var downs = new double[Nodes];
            cluster.Decided = (observer, effect) =>
            {
                if (effect is not MembershipEffect.NodeDown(var node))
                {
                    return;
                }

                var isBad = SimulatedCluster.SlotOf(node.Address) == BadSlot;
                healthy += observer.Slot != BadSlot && !isBad ? 1 : 0;
                byBad += observer.Slot == BadSlot ? 1 : 0;
                downs[observer.Slot] += isBad ? 1 : 0;
            };
            var isLostNow = isLost(cluster, cluster.Now);
            cluster.Network.ExtraDelay = (from, to, _) => isLostNow(from, to) ? null : TimeSpan.Zero;
            cluster.Pass(Faulty);
            cluster.Network.ExtraDelay = (_, _, _) => TimeSpan.Zero;
            back = Math.Max(back, cluster.PassUntilComplete().TotalSeconds);
            bad.AddRange(downs.Where((_, slot) => slot != BadSlot));
        }

        return (healthy, new Sample(bad), byBad, back);
    }
}
