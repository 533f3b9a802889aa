namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures the cost of broadcasting a change, by overlay size.</summary>
/// <remarks>
/// Overlay and broadcast cores with default options join one by one on 1 ms links, shuffle for 20 cycles, and build the tree with 50
/// changes. Then 100 changes follow, either all from one node or each from a random node. They are one second apart, so that no two share
/// an announcement. A change is a 256-byte payload, the size of a tracked presence. <em>Redundancy</em> (RMR) is the number of payloads
/// that a node receives in addition to the one it needs. Without the tree, each node forwards a change to all neighbors except the sender.
/// </remarks>
internal sealed class TreeMeasurement()
    : Measurement(
        "tree",
        "Messages, bytes and hops per change in overlays of 10 to 10,000 nodes",
        "A change has 256 bytes. *Redundancy* is the number of extra copies that a node receives. Without the tree, nodes forward "
            + "to all neighbors."
    )
{
    private const int Cycles = 20;
    private const int WarmUp = 50;
    private const int Changes = 100;
    private const double TreeTarget = 0.1;
    private const double FloodTarget = 3;
    private const double GrowthTarget = 1.1;

    // The size of a push with one presence.
    private const int PayloadBytes = 256;

    private static readonly TimeSpan ChangeInterval = TimeSpan.FromSeconds(1);
    private static readonly int[] Sizes = [10, 100, 1_000, 10_000];
    private static readonly OverlayOptions Overlay = new();
    private static readonly BroadcastOptions Broadcast = new();

    public override MeasurementReport Run(Action<string> progress)
    {
        var costs = new List<Cost>();
        foreach (var nodes in Sizes)
        {
            costs.Add(Measure(nodes));
            progress($"{nodes:n0} nodes");
        }

        var largest = costs[^1];
        var (thousand, hundred) = (costs[^2], costs[^3]);
        var growth = largest.ManySenders.MessagesPerNode / hundred.ManySenders.MessagesPerNode;
        return new MeasurementReport(
            [
                new Figure(
                    $"redundancy with the tree, {largest.Nodes:n0} nodes, one sender",
                    Sample.Text(largest.OneSender.Redundancy, 4),
                    $"≤ {TreeTarget}",
                    "0 (Plumtree)",
                    largest.OneSender.Redundancy <= TreeTarget
                ),
                new Figure(
                    $"redundancy with the tree, {largest.Nodes:n0} nodes, 100 senders",
                    Sample.Text(largest.ManySenders.Redundancy, 4),
                    $"≤ {TreeTarget}",
                    "0 (Plumtree)",
                    largest.ManySenders.Redundancy <= TreeTarget
                ),
                new Figure(
                    $"redundancy without the tree, {largest.Nodes:n0} nodes",
                    Sample.Text(largest.FloodRedundancy, 4),
                    $"≤ {FloodTarget}",
                    "3 (eager push, fan-out 4)",
                    largest.FloodRedundancy <= FloodTarget
                ),
                new Figure(
                    "Growth: messages per node and change, 10,000 nodes against 100",
                    Sample.Text(growth, 3),
                    $"≤ {Sample.Text(GrowthTarget, 1)}",
                    "100 (a full mesh)",
                    growth <= GrowthTarget
                ),
                new Figure(
                    "Growth: max hops, 10,000 nodes against 1,000, many senders",
                    Sample.Text((double)largest.ManySenders.HopsMax / thousand.ManySenders.HopsMax),
                    "≤ 4/3, as the logarithms",
                    "a diameter of 8 to 9 hops (Plumtree)",
                    3 * largest.ManySenders.HopsMax <= 4 * thousand.ManySenders.HopsMax
                )
                {
                    WhyMissed = "the tree is optimized only for its root, so a path between two other nodes can be longer.",
                },
            ],
            new ResultTable(
                "Cost of one change, per node",
                ["nodes", "senders", "payloads", "control messages", "bytes", "hops, mean", "hops, max"],
                [.. costs.SelectMany(cost => new[] { Row(cost, "one", cost.OneSender), Row(cost, "100", cost.ManySenders) })]
            )
        );
    }

    private static ImmutableArray<string> Row(Cost cost, string senders, Traffic traffic) =>
        [
            $"{cost.Nodes:n0}",
            senders,
            Sample.Text(traffic.PayloadsPerNode, 3),
            Sample.Text(traffic.ControlPerNode, 3),
            Sample.Text(traffic.BytesPerNode, 0),
            Sample.Text(traffic.HopsMean, 1),
            $"{traffic.HopsMax}",
        ];

    private static Cost Measure(int nodes)
    {
        var mesh = new OverlayMesh(seed: 15, Overlay, Broadcast);
        mesh.Grow(nodes, Cycles);

        // Flooding uses each link in both directions. Subtract one copy per node that is not sent back to its source, and one that is
        // needed.
        var floodRedundancy = (mesh.Nodes.Sum(node => node.Overlay.ActiveView.Count) / (nodes - 1.0)) - 2;
        var sender = mesh.Prng.Pick(mesh.Nodes);
        var one = Spread(mesh, () => sender);
        return new Cost(nodes, floodRedundancy, one, Spread(mesh, () => mesh.Prng.Pick(mesh.Nodes)));
    }

    private static Traffic Spread(OverlayMesh mesh, Func<OverlayMeshNode> sender)
    {
        for (var change = 0; change < WarmUp; change++)
        {
            Change();
        }

        var sent = new MessageTally();
        mesh.Sent = (from, message) => sent.Add(message, MessageSize.Of(from, message));
        var (delivered, hops, hopsMax) = (0L, 0L, 0);
        mesh.Delivered = (_, deliver) =>
        {
            delivered++;
            hops += deliver.Hops;
            hopsMax = Math.Max(hopsMax, deliver.Hops);
        };
        for (var change = 0; change < Changes; change++)
        {
            Change();
        }

        mesh.Sent = (_, _) => { };
        mesh.Delivered = (_, _) => { };
        var receivers = (long)Changes * (mesh.Nodes.Count - 1);
        if (delivered != receivers)
        {
            throw new InvalidOperationException($"{mesh.Nodes.Count} nodes: {delivered} deliveries of {receivers}");
        }

        var payloads = sent.Of(nameof(BroadcastMessage.Gossip));
        var total = (double)Changes * mesh.Nodes.Count;
        return new Traffic(
            payloads / total,
            (sent.Messages - payloads) / total,
            sent.Bytes / total,
            (double)hops / delivered,
            hopsMax,
            ((double)payloads / receivers) - 1
        );

        void Change()
        {
            sender().Publish([.. new byte[PayloadBytes]]);
            mesh.Advance(ChangeInterval);
        }
    }

    private sealed record Cost(int Nodes, double FloodRedundancy, Traffic OneSender, Traffic ManySenders);

    private sealed record Traffic(
        double PayloadsPerNode,
        double ControlPerNode,
        double BytesPerNode,
        double HopsMean,
        int HopsMax,
        double Redundancy
    )
    {
        public double MessagesPerNode => PayloadsPerNode + ControlPerNode;
    }
}
