namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures the traffic between nodes that compare identical states.</summary>
/// <remarks>
/// Runs nodes with identical presences, 8 shards and default options. Idle nodes exchange no digests, so each is given a false report that
/// a peer's root differs, and all compare for 2 s. An exchange is one root hash over all shards and its response. The target is for one
/// shard, but is applied to all eight together.
/// </remarks>
internal sealed class EqualStatesMeasurement()
    : Measurement("equal-states", "The cost of comparing equal states", "One exchange of a root hash over all 8 shards, with its response.")
{
    private const int Shards = 8;
    private const int BytesPerReplica = 24;
    private const int BytesPerExchange = 64;

    private static readonly TimeSpan LinkDelay = TimeSpan.FromMilliseconds(0.5);
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Duration = TimeSpan.FromMinutes(1);

    // The presences per node are multiples of the shard count.
    private static readonly (int Nodes, int Presences)[] States = [(3, 8), (3, 10_000), (10, 8), (10, 1_000), (50, 8)];

    public override MeasurementReport Run(Action<string> progress)
    {
        var figures = new List<Figure>();
        foreach (var (nodes, presences) in States)
        {
            var cluster = Measure(nodes, presences);
            var exchanges = cluster.Sent.Of(nameof(GossipMessage.DigestRoot));
            var presencesSent = cluster.Sent.Of(nameof(GossipMessage.Push), nameof(GossipMessage.PullReply));
            var bytes = (double)cluster.Sent.Bytes / exchanges;
            var target = (BytesPerReplica * nodes) + BytesPerExchange;
            progress($"{nodes} nodes with {presences} presences each: {Sample.Text(bytes, 1)} bytes an exchange");
            figures.AddRange(
                new Figure(
                    $"{nodes} nodes with {nodes * presences:n0} presences: bytes",
                    $"{Sample.Text(bytes, 1)} B",
                    $"≤ {target} B",
                    "—",
                    bytes <= target
                ),
                new Figure(
                    $"{nodes} nodes with {nodes * presences:n0} presences: presences sent",
                    $"{presencesSent}",
                    "0",
                    "20 min of transfers (Phoenix issue 135)",
                    presencesSent == 0
                )
            );
        }

        return new MeasurementReport([.. figures]);
    }

    private static MeasuredGossip Measure(int nodes, int presences)
    {
        var cluster = new MeasuredGossip(seed: 17, nodes, LinkDelay, new GossipOptions { ShardCount = Shards });
        foreach (var node in cluster.Nodes)
        {
            for (var shard = 0; shard < Shards; shard++)
            {
                cluster.Track(node, shard, presences / Shards);
            }
        }

        cluster.Advance(Settling);
        cluster.Sent.Clear();
        foreach (var (slot, node) in cluster.Nodes.Index())
        {
            node.Tell(Part.Coordinator, new MembershipEffect.StateHashDiffers(cluster.Nodes[(slot + 1) % nodes].StartedAs));
        }

        cluster.Advance(Duration);
        return cluster;
    }
}
