namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures how many digest rounds a change needs to reach all nodes of an overlay.</summary>
/// <remarks>
/// Like convergence, but each node exchanges digests with its neighbors once a second, and with one other node in every tenth round. The
/// overlay cores select the neighbors in 10 cycles. One of ten nodes writes at a time.
/// </remarks>
internal sealed class LargeClusterRoundMeasurement()
    : Measurement(
        "large-cluster-rounds",
        "Rounds until all nodes have a change, in an overlay",
        "Like convergence, but nodes exchange digests with their neighbors once a second."
    )
{
    private const int Changes = 50;
    private const int Cycles = 10;
    private const int Writers = 10;
    private const double LossRate = 0.25;

    // Long enough for idle nodes to stop their digest rounds.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan LinkDelay = TimeSpan.FromMilliseconds(0.5);
    private static readonly GossipOptions Gossip = new() { ShardCount = 1, PushEnabled = false };
    private static readonly TimeSpan Interval = Gossip.RoundInterval * DigestRounds.OverlaySlowdown;

    public override MeasurementReport Run(Action<string> progress) =>
        new([.. Measure(100, 6, 8, progress), .. Measure(1_000, 7, 9, progress)]);

    // The targets are those of a full mesh. They assume random partners, whereas overlay neighbours are fixed.
    private static IEnumerable<Figure> Measure(int nodes, int healthyTarget, int lossyTarget, Action<string> progress)
    {
        var mesh = new GossipMesh(seed: 1, nodes, LinkDelay, Gossip);
        mesh.Start(Writers);
        foreach (var (node, neighbors) in mesh.Nodes.Zip(Neighbors(nodes)))
        {
            node.Link([.. neighbors.Select(slot => mesh.Nodes[slot].Id)]);
        }

        mesh.Advance(Settling);
        yield return Measure(mesh, $"rounds to all {nodes:n0} nodes, healthy, p99 of {Changes}", healthyTarget, progress);

        mesh.ContactLoss = LossRate;
        yield return Measure(mesh, $"rounds to all {nodes:n0} nodes, 25 % of contacts lost, p99 of {Changes}", lossyTarget, progress);

        mesh.Loss = LossRate;
        yield return Measure(mesh, $"rounds to all {nodes:n0} nodes, 25 % of messages lost, p99 of {Changes}", lossyTarget, progress);
    }

    private static Figure Measure(GossipMesh mesh, string what, int target, Action<string> progress)
    {
        var prng = new Prng(1);
        var rounds = new List<double>();

        // The first change is not counted, because it only restarts the rounds of the idle nodes.
        for (var change = 0; change <= Changes; change++)
        {
            mesh.Advance(Interval * prng.NextDouble());
            var took = mesh.Spread(mesh.Nodes[prng.Next(Writers)]) / Interval;
            if (change > 0)
                rounds.Add(took);
        }

        var sample = new Sample(rounds);
        progress($"{what}: {sample.Summary()}");
        return new Figure(what, Sample.Text(sample.Quantile(0.99)), $"≤ {target}", "as a full mesh", sample.Quantile(0.99) <= target)
        {
            WhyMissed = "neighbors are not random partners, so a change must travel hop by hop.",
        };
    }

    /// <returns>For each node, the indexes of its neighbours.</returns>
    private static IEnumerable<ImmutableArray<int>> Neighbors(int nodes)
    {
        var overlay = new OverlayMesh(seed: 1, new OverlayOptions(), broadcast: null);
        overlay.Grow(nodes, Cycles);
        return overlay.Nodes.Select(node => node.Overlay.ActiveView.Select(neighbor => overlay.Find(neighbor)!.Slot).ToImmutableArray());
    }
}
