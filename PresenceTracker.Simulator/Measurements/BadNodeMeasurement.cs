namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures how one node with a faulty network affects a cluster of 100.</summary>
/// <remarks>
/// Runs the membership cores of 100 nodes in a full mesh with default options, in five clusters per case. For five minutes, one node either
/// loses 80 % of its traffic in both directions, or cannot receive or cannot send for 20 s of every 40 s. We count how often a healthy node
/// marks a healthy node, or the faulty one, as down. The faulty node may be marked down once per fault (one or eight times).
/// </remarks>
internal sealed class BadNodeMeasurement()
    : Measurement(
        "bad-nodes",
        "One faulty node among 100",
        "Five minutes in a full mesh. The faulty node may be marked down once per fault: once for the loss, and otherwise eight " + "times."
    )
{
    private const int Nodes = 100;
    private const int Clusters = 5;
    private const double Loss = 0.8;

    // An ordinary node, not a seed.
    private const int BadSlot = 50;

    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan FaultDuration = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan FlipInterval = TimeSpan.FromSeconds(20);

    public override MeasurementReport Run(Action<string> progress)
    {
        var figures = new List<Figure>();
        var allMarkedByBadNode = 0;
        var longestRecovery = 0.0;
        Measure("80 % of its messages lost", 1, (cluster, _) => (from, to) => IsBad(from, to) && cluster.Prng.Chance(Loss));
        Measure("cannot receive for 20 s of 40 s", 8, (cluster, begin) => (_, to) => to == BadSlot && IsOff(cluster.Now - begin));
        Measure("cannot send for 20 s of 40 s", 8, (cluster, begin) => (from, _) => from == BadSlot && IsOff(cluster.Now - begin));
        return new MeasurementReport([.. figures])
        {
            Remarks =
            [
                $"The faulty node marked {allMarkedByBadNode} healthy nodes down. "
                    + $"After the fault, all nodes were up again within {Sample.Text(longestRecovery)} s.",
            ],
        };

        void Measure(string name, int faults, Func<MeasuredCluster, MonotonicTime, Func<int, int, bool>> isLost)
        {
            var (healthy, bad, markedByBadNode, recoverySeconds) = MeasureAll(isLost);
            progress(name);
            allMarkedByBadNode += markedByBadNode;
            longestRecovery = Math.Max(longestRecovery, recoverySeconds);
            figures.AddRange(
                new Figure($"{name}: healthy nodes down", $"{healthy}", "0", "Akka removes healthy nodes (Rapid paper)", healthy == 0),
                new Figure(
                    $"{name}: faulty node down, max per observer",
                    $"{bad.Max:f0}",
                    $"≤ {faults}",
                    "memberlist oscillates (Rapid paper)",
                    bad.Max <= faults
                )
            );
        }
    }

    private static bool IsBad(int from, int to) => from == BadSlot || to == BadSlot;

    private static bool IsOff(TimeSpan passed) => (passed.Ticks / FlipInterval.Ticks) % 2 == 0;

    private static (int Healthy, Sample Bad, int MarkedByBadNode, double RecoverySeconds) MeasureAll(
        Func<MeasuredCluster, MonotonicTime, Func<int, int, bool>> isLost
    )
    {
        var healthy = 0;
        var markedByBadNode = 0;
        var bad = new List<double>();
        var recoverySeconds = 0.0;
        for (var seed = 1UL; seed <= Clusters; seed++)
        {
            var cluster = new MeasuredCluster(seed, Nodes, SwimOptions.Lan, isMembershipOnly: true);
            cluster.Advance(SettleTime);
            var downs = new double[Nodes];
            cluster.Decided = (observer, effect) =>
            {
                if (effect is not MembershipEffect.NodeDown(var node))
                {
                    return;
                }

                var isBad = SimulatedCluster.SlotOf(node.Address) == BadSlot;
                healthy += observer.Slot != BadSlot && !isBad ? 1 : 0;
                markedByBadNode += observer.Slot == BadSlot ? 1 : 0;
                downs[observer.Slot] += isBad ? 1 : 0;
            };
            var isLostNow = isLost(cluster, cluster.Now);
            cluster.Network.ExtraDelay = (from, to, _) => isLostNow(from, to) ? null : TimeSpan.Zero;
            cluster.Advance(FaultDuration);
            cluster.Network.ExtraDelay = (_, _, _) => TimeSpan.Zero;
            recoverySeconds = Math.Max(recoverySeconds, cluster.AdvanceUntilAllUp().TotalSeconds);
            bad.AddRange(downs.Where((_, slot) => slot != BadSlot));
        }

        return (healthy, new Sample(bad), markedByBadNode, recoverySeconds);
    }
}
