namespace PresenceTracker.Simulator.Measurements;

/// <summary>Repeats the experiments of the HyParView paper with our overlay core.</summary>
/// <remarks>
/// Repeats the experiment of the HyParView paper on 1 ms links. 10,000 nodes, each with an overlay core and a broadcast core with default
/// options, join one by one and shuffle for 50 cycles (by default 10 before failures, to save time). They build the tree with 50 messages.
/// A fraction of them is then killed at once, and random survivors send 1,000 messages, 100 ms apart, before the next cycle.
/// <em>Reliability</em> is the mean share of survivors that receive a message, including repairs up to 5 s after the last one. <em>Detected
/// on sending</em> means that a node detects a dead neighbor only when it sends to it, as in the paper. <em>Connections close</em> means
/// that it does so after 1 ms, as when a process is killed on a running machine. A node that knows no live node asks the membership for a
/// contact, which can be any of the 10,000. By default at least half of the nodes are killed; --full adds smaller fractions. The graph and
/// the healing time are measured by flooding the active views. The overlay has healed in the first cycle after which 10 messages all reach
/// every survivor.
/// </remarks>
internal sealed class OverlayMeasurement()
    : Measurement(
        "overlay",
        "An overlay of 10,000 nodes after a mass failure",
        "The HyParView paper's experiment, with only the overlay and broadcast cores. *Reliability* is the mean share of "
            + "survivors that receive a message, including repairs. A dead neighbor is *detected on sending*, as in the paper, or when "
            + "its *connections close*."
    )
{
    private const int Nodes = 10_000;
    private const int CyclesInFull = 50;
    private const int DefaultCycles = 10;
    private const int Messages = 1_000;
    private const int HealingCyclesMax = 10;
    private const int MessagesPerCycle = 10;
    private const int HealingCyclesTarget = 2;
    private const double ClusteringTarget = 0.001;
    private const int HopsTarget = 9;
    private const double FullViewTarget = 0.99;

    // The number of messages that build the tree before the failure.
    private const int WarmUp = 50;

    private static readonly TimeSpan MessageInterval = TimeSpan.FromMilliseconds(100);

    // The time for the last messages to be repaired: several times the longest graft timeout.
    private static readonly TimeSpan RepairTime = TimeSpan.FromSeconds(5);

    private static readonly ImmutableArray<byte> Payload = [1];
    private static readonly int[] FullKillPercents = [10, 20, 30, 40, 50, 60, 70, 80, 90, 95];
    private static readonly int[] DefaultKillPercents = [50, 60, 70, 80, 90, 95];
    private static readonly int[] ClosedConnectionKillPercents = [50, 80, 90, 95];
    private static readonly int[] FullHealingPercents = [10, 20, 30, 40, 50, 60, 70, 80];
    private static readonly int[] DefaultHealingPercents = [50, 80];
    private static readonly OverlayOptions Options = new();

    public override MeasurementReport Run(Action<string> progress) =>
        Measure(DefaultCycles, DefaultKillPercents, DefaultHealingPercents, progress);

    public override MeasurementReport RunInFull(Action<string> progress) =>
        Measure(CyclesInFull, FullKillPercents, FullHealingPercents, progress);

    private static MeasurementReport Measure(int cycles, int[] kills, int[] healing, Action<string> progress)
    {
        var failures = new Failure[kills.Length];
        var closed = new Failure[ClosedConnectionKillPercents.Length];
        var healed = new Healing[healing.Length];
        Graph? graph = null;
        var jobs = new List<Action> { () => graph = Graph.Of(CreateOverlay(CyclesInFull)) };
        jobs.AddRange(
            kills.Select(
                (killed, index) =>
                    new Action(() =>
                        failures[index] = Fail(CreateOverlay(cycles, new BroadcastOptions()), killed, closesConnections: false)
                    )
            )
        );
        jobs.AddRange(
            ClosedConnectionKillPercents.Select(
                (killed, index) =>
                    new Action(() => closed[index] = Fail(CreateOverlay(cycles, new BroadcastOptions()), killed, closesConnections: true))
            )
        );
        jobs.AddRange(healing.Select((killed, index) => new Action(() => healed[index] = Heal(CreateOverlay(cycles), killed))));
        Parallel.ForEach(jobs, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, work => work());
        progress("all overlays are done");
        return new MeasurementReport([
            .. failures.Select(failure => FigureOf(failure, "detected on sending")),
            .. closed.Select(failure => FigureOf(failure, "connections close")),
            .. healed.Select(FigureOf),
            .. FiguresOf(graph!),
        ])
        {
            Remarks = [$"Mean shortest path: {Sample.Text(graph!.MeanHops)} (paper: 6.39)."],
        };
    }

    private static Figure FigureOf(Failure failure, string how)
    {
        var target =
            failure.Killed <= 80 ? 0.999
            : failure.Killed <= 90 ? 0.99
            : 0.90;
        return new Figure(
            $"reliability with {failure.Killed} % killed, {how}",
            Percent(failure.Reliability),
            $"≥ {Percent(target)}",
            failure.Killed < 95 ? "almost no visible impact (HyParView)" : "about 90 % (HyParView)",
            failure.Reliability >= target
        )
        {
            WhyMissed =
                $"of the survivors, the first 10 messages came to {Percent(failure.First)} and the last 100 to {Percent(failure.Last)}.",
        };
    }

    private static Figure FigureOf(Healing healing) =>
        new(
            $"{healing.Killed} % killed: cycles until every message reaches every survivor",
            healing.Cycles is { } cycles ? $"{cycles}" : $"more than {HealingCyclesMax}",
            $"≤ {HealingCyclesTarget}",
            "1 to 2 (HyParView)",
            healing.Cycles <= HealingCyclesTarget
        );

    private static IEnumerable<Figure> FiguresOf(Graph graph) =>
        [
            new(
                "clustering coefficient",
                Sample.Text(graph.Clustering, 5),
                $"≤ {Sample.Text(ClusteringTarget, 3)}",
                "0.00092 (HyParView)",
                graph.Clustering <= ClusteringTarget
            ),
            new(
                $"max hops of {Messages:n0} messages",
                $"{graph.HopsMax}",
                $"≤ {HopsTarget}",
                "9.0 (HyParView)",
                graph.HopsMax <= HopsTarget
            ),
            new(
                "nodes with a full active view, which is their in-degree",
                Percent(graph.FullShare),
                $"≥ {Percent(FullViewTarget)}",
                "almost all have 5 (HyParView)",
                graph.FullShare >= FullViewTarget
            ),
            new("links that are symmetric", Percent(graph.SymmetricShare), "100 %", "70 to 88 % (dotNext 6.12)", graph.SymmetricShare == 1),
            new("nodes in one component", $"{graph.Component:n0}", $"{Nodes:n0}", "—", graph.Component == Nodes),
        ];

    private static OverlayMesh CreateOverlay(int cycles, BroadcastOptions? broadcast = null)
    {
        var mesh = new OverlayMesh(seed: 13, Options, broadcast);
        mesh.Grow(Nodes, cycles);
        return mesh;
    }

    private static void Kill(OverlayMesh mesh, int percent, bool closesConnections)
    {
        foreach (var node in mesh.Prng.Pick(mesh.Nodes, Nodes * percent / 100))
        {
            node.IsAlive = false;
        }

        foreach (var node in closesConnections ? mesh.Living : [])
        {
            foreach (var lost in node.DeadNeighbors)
            {
                mesh.After(mesh.Delay, () => node.Handle(new OverlayInput.PeerLost(lost)));
            }
        }
    }

    private static Failure Fail(OverlayMesh mesh, int percent, bool closesConnections)
    {
        for (var message = 0; message < WarmUp; message++)
        {
            mesh.Prng.Pick(mesh.Nodes).Publish(Payload);
            mesh.Advance(MessageInterval);
        }

        mesh.HoldsCycles = true;
        Kill(mesh, percent, closesConnections);
        var survivors = mesh.Living.ToList();
        var messages = new LookupTable<BroadcastId, int>();
        var reached = new int[Messages];
        mesh.Delivered = (_, deliver) =>
        {
            if (messages.TryGet(deliver.Id, out var message))
                reached[message]++;
        };
        for (var message = 0; message < Messages; message++)
        {
            messages[mesh.Prng.Pick(survivors).Publish(Payload)] = message;
            mesh.Advance(MessageInterval);
        }

        mesh.Advance(RepairTime);
        var reliabilities = reached.Select(others => (others + 1.0) / survivors.Count).ToArray();
        return new Failure(percent, reliabilities.Average(), reliabilities[..10].Average(), reliabilities[^100..].Average());
    }

    private static Healing Heal(OverlayMesh mesh, int percent)
    {
        Kill(mesh, percent, closesConnections: false);
        var survivors = mesh.Living.ToList();
        for (var cycle = 1; cycle <= HealingCyclesMax; cycle++)
        {
            mesh.AdvanceCycles(1);
            var reachesAll = true;
            for (var message = 0; message < MessagesPerCycle; message++)
            {
                var hops = Flood(LinksOf(mesh), mesh.Prng.Pick(survivors).Slot);
                var reached = survivors.FindAll(node => hops[node.Slot] is not null);
                reachesAll &= reached.Count == survivors.Count;

                // Forwarding the message also reveals which of a node's neighbours are dead.
                reached.ForEach(node => node.DeadNeighbors.ForEach(lost => node.Handle(new OverlayInput.PeerLost(lost))));
            }

            if (reachesAll)
                return new Healing(percent, cycle);
        }

        return new Healing(percent, null);
    }

    /// <summary>Returns the indexes of each node's live neighbours.</summary>
    private static int[][] LinksOf(OverlayMesh mesh) =>
        [
            .. mesh.Nodes.Select(node =>
                node.IsAlive
                    ? node
                        .Overlay.ActiveView.Select(mesh.Find)
                        .OfType<OverlayMeshNode>()
                        .Where(peer => peer.IsAlive)
                        .Select(peer => peer.Slot)
                        .ToArray()
                    : []
            ),
        ];

    /// <summary>Floods a message over a fixed graph, with a breadth-first search.</summary>
    /// <returns>The hop count to each node, or null for an unreachable node.</returns>
    private static int?[] Flood(int[][] links, int origin)
    {
        var hops = new int?[links.Length];
        hops[origin] = 0;
        var open = new Queue<int>([origin]);
        while (open.TryDequeue(out var slot))
        {
            foreach (var to in links[slot].Where(to => hops[to] is null))
            {
                hops[to] = hops[slot] + 1;
                open.Enqueue(to);
            }
        }

        return hops;
    }

    private static string Percent(double share) => $"{Sample.Text(share * 100)} %";

    private sealed record Failure(int Killed, double Reliability, double First, double Last);

    private sealed record Healing(int Killed, int? Cycles);

    private sealed record Graph(double Clustering, int HopsMax, double MeanHops, double FullShare, double SymmetricShare, int Component)
    {
        public static Graph Of(OverlayMesh mesh)
        {
            var links = LinksOf(mesh);
            var all = links.Sum(each => each.Length);
            var symmetric = links.Select((each, slot) => each.Count(to => links[to].Contains(slot))).Sum();
            var (hopsMax, hopsSum, reached) = (0, 0L, Nodes);
            for (var message = 0; message < Messages; message++)
            {
                var hops = Flood(links, mesh.Prng.Pick(mesh.Nodes).Slot);
                hopsMax = Math.Max(hopsMax, hops.Max()!.Value);
                hopsSum += hops.Sum()!.Value;
                reached = Math.Min(reached, hops.Count(each => each is not null));
            }

            return new Graph(
                links.Average(each => ClusteringOf(each, links)),
                hopsMax,
                (double)hopsSum / Messages / (Nodes - 1),
                (double)links.Count(each => each.Length == Options.ActiveMax) / Nodes,
                (double)symmetric / all,
                reached
            );
        }

        // The fraction of neighbour pairs that are also linked to each other.
        private static double ClusteringOf(int[] neighbors, IReadOnlyList<int[]> links)
        {
            var pairs = neighbors.Length * (neighbors.Length - 1);
            return pairs == 0 ? 0 : (double)neighbors.Sum(one => links[one].Count(neighbors.Contains)) / pairs;
        }
    }
}
