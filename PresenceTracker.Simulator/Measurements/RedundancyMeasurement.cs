namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures how often a node receives a change (a dot) that it already has.</summary>
/// <remarks>
/// Runs the grow-only set workload of Enes et al. (ICDE 2019): each of 15 nodes adds an element about once a second, 100 times. Here, each
/// element is a presence. Options are the defaults, and link delays vary by half, so a digest round can request data that a push is already
/// delivering. Every dot that reaches a shard counts, and each other node needs it once. The partial mesh is an overlay with up to 4
/// neighbors per node, as in the paper, and every copy of a broadcast counts. As in the paper, the targets are for links without loss. Lost
/// data is requested again and may arrive twice.
/// </remarks>
internal sealed class RedundancyMeasurement()
    : Measurement(
        "redundancy",
        "Dots received per new dot",
        "The workload of Enes et al. (ICDE 2019): each of 15 nodes adds a presence per second. In the partial mesh, a node has up "
            + "to 4 neighbors. The reference for a classic delta CRDT is 46.7."
    )
{
    private const int Nodes = 15;
    private const int EventsPerNode = 100;
    private const double FullMeshTarget = 1.05;
    private const double OverlayTarget = 1.3;
    private const string Partial = "partial mesh";
    private const string Reference = "1.00 (delta with both optimisations)";

    private static readonly TimeSpan EventInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(5);

    private static readonly Setting[] Settings =
    [
        new("full mesh", Milliseconds: 0.5, Loss: 0, FullMeshTarget),
        new("full mesh", Milliseconds: 10, Loss: 0),
        new("full mesh", Milliseconds: 100, Loss: 0),
        new("full mesh", Milliseconds: 0.5, Loss: 0.05),
        new(Partial, Milliseconds: 0.5, Loss: 0, OverlayTarget),
        new(Partial, Milliseconds: 10, Loss: 0, OverlayTarget),
        new(Partial, Milliseconds: 100, Loss: 0, OverlayTarget),
        new(Partial, Milliseconds: 0.5, Loss: 0.05),
    ];

    public override MeasurementReport Run(Action<string> progress)
    {
        var figures = new List<Figure>();
        var rows = new List<ImmutableArray<string>>();
        foreach (var setting in Settings)
        {
            var ratio = Measure(setting);
            var text = Sample.Text(ratio, 3);
            progress($"{setting.Describe()}: {text}");
            if (setting.Target is { } target)
            {
                figures.Add(
                    new Figure(setting.Describe(), text, $"≤ {target}", Reference, ratio <= target)
                    {
                        WhyMissed = "data that is announced while still in transit is requested, and arrives twice.",
                    }
                );
            }
            else
            {
                rows.Add([setting.Describe(), text]);
            }
        }

        return new MeasurementReport([.. figures], new ResultTable("Without a target", ["setting", "measured"], [.. rows]));
    }

    private static long DotsWanted => (long)Nodes * EventsPerNode * (Nodes - 1);

    private static double Measure(Setting setting)
    {
        var topology =
            setting.Topology == Partial
                ? new TopologyOptions
                {
                    FullMeshLimit = 2,
                    Overlay = new OverlayOptions { ActiveMax = 4 },
                }
                : new TopologyOptions();
        var cluster = new MeasuredGossip(
            seed: 16,
            Nodes,
            TimeSpan.FromMilliseconds(setting.Milliseconds),
            new GossipOptions { ShardCount = 1 },
            topology: topology
        )
        {
            Loss = setting.Loss,
            Jitter = 0.5,
        };
        cluster.Advance(Settling);
        cluster.DotsReceived = 0;
        foreach (var node in cluster.Nodes)
        {
            for (var number = 0; number < EventsPerNode; number++)
            {
                cluster.Events.After(EventInterval * (number + cluster.Prng.NextDouble()), () => cluster.Track(node));
            }
        }

        cluster.Advance((EventInterval * EventsPerNode) + Settling);
        return cluster.Nodes.All(node => node.Shards[0].View.Topics.Sum(topic => topic.MetaCount) == Nodes * EventsPerNode)
            ? (double)cluster.DotsReceived / DotsWanted
            : throw new InvalidOperationException($"{setting.Describe()}: some node lacks a dot {Settling} after the last event");
    }

    private sealed record Setting(string Topology, double Milliseconds, double Loss, double? Target = null)
    {
        public string Describe() =>
            FormattableString.Invariant(
                $"{Topology}, links of {Milliseconds} ms{(Loss > 0 ? $", {Loss * 100:f0} % of the messages lost" : "")}"
            );
    }
}
