namespace PresenceTracker.Simulator.Measurements;

/// <summary>The shape of a cluster's overlay, and its reliability after half of the nodes are killed at once.</summary>
/// <param name="FullShare">The fraction of nodes with a full active view.</param>
/// <param name="SymmetricShare">The fraction of links that both ends know.</param>
/// <param name="Component">The size of the first node's connected component.</param>
/// <param name="Reliability">The mean fraction of survivors that receive a broadcast right after the failure.</param>
/// <param name="Healed">The reliability two shuffle cycles later.</param>
internal sealed record LargeClusterOverlay(
    int Nodes,
    double FullShare,
    double SymmetricShare,
    int Component,
    double Reliability,
    double Healed
)
{
    private const int Changes = 1_000;
    private const int LaterChanges = 100;
    private const int HealingCycles = 2;

    private static readonly OverlayOptions Options = new();
    private static readonly TimeSpan ChangeInterval = TimeSpan.FromMilliseconds(10);

    // The time for the last change to arrive, including repairs.
    private static readonly TimeSpan ArrivesWithin = TimeSpan.FromSeconds(5);

    /// <summary>Runs the measurement, which kills half of the cluster.</summary>
    public static LargeClusterOverlay Measure(MeasuredCluster cluster)
    {
        var nodes = cluster.Nodes;
        var views = new SortedDictionary<NodeId, IReadOnlyList<NodeId>>();
        nodes.ForEach(node => views[node.Overlay!.Self] = node.Overlay.ActiveView);
        var links = views.Sum(view => view.Value.Count);
        var symmetric = views.Sum(view => view.Value.Count(other => views.TryGetValue(other, out var back) && back.Contains(view.Key)));
        var full = views.Values.Count(view => view.Count == Options.ActiveMax);
        var component = OverlayChecker.LinkedTo(nodes[0]).Count;

        cluster.Kill(cluster.Prng.Pick(nodes, nodes.Count / 2));
        var reliability = Spread(cluster, Changes);
        cluster.Advance(Options.ShufflePeriod * HealingCycles);
        return new LargeClusterOverlay(
            nodes.Count,
            (double)full / nodes.Count,
            (double)symmetric / links,
            component,
            reliability,
            Spread(cluster, LaterChanges)
        );
    }

    private static double Spread(MeasuredCluster cluster, int changes)
    {
        var survivors = cluster.Nodes;
        var before = cluster.ChangesDelivered;
        for (var change = 0; change < changes; change++)
        {
            cluster.Change(cluster.Prng.Pick(survivors));
            cluster.Advance(ChangeInterval);
        }

        cluster.Advance(ArrivesWithin);
        return (double)(cluster.ChangesDelivered - before) / changes / (survivors.Count - 1);
    }
}
