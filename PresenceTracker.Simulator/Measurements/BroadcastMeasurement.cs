namespace PresenceTracker.Simulator.Measurements;

/// <summary>Runs the broadcast workload of Maelstrom, Jepsen's workbench, and counts messages as it does.</summary>
/// <remarks>
/// Runs Maelstrom's broadcast workload, counted as in its challenges 3d and 3e: 100 operations per second for 20 s on random nodes. Half
/// are reads, which send nothing, and half are tracks in one topic. All messages between nodes count, including those in the 10 s after the
/// load, except failure detector probes. Latency is the time until the last node shows the change. The targets apply to tuned settings
/// (<c>gossip.interval</c>, <c>gossip.fan-out</c>, <c>flush-window</c>), because the defaults are for local networks. On these links, a
/// change is in transit for half a round.
/// </remarks>
internal sealed class BroadcastMeasurement()
    : Measurement(
        "broadcast",
        "Messages and latency of a broadcast among 25 nodes on 100 ms links",
        "Maelstrom's broadcast workload: 100 operations per second, half of them reads. Probes are not counted. The settings are "
            + "tuned, because the defaults are for local networks. The references are from Maelstrom's guide, whose grid topology "
            + "needs 27.8 messages, with a median latency of 452 ms and a longest of 791 ms."
    )
{
    private const int Nodes = 25;
    private const double OperationsPerSecond = 100;

    private static readonly TimeSpan LinkDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Load = TimeSpan.FromSeconds(20);

    // Maelstrom waits this long before its final reads, and counts the messages sent in the meantime.
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(10);

    private static readonly GossipOptions OneTopic = new() { ShardCount = 1 };

    private static readonly GossipOptions SlowLinks = OneTopic with { RoundInterval = TimeSpan.FromSeconds(2), FanOut = 1 };

    private static readonly Setting[] Settings =
    [
        new("defaults", OneTopic, FixedWindow: null, null),
        new("digests every 2 s, fan-out 1", SlowLinks, FixedWindow: null, new("3d", 30, 400, 600)),
        new("digests every 2 s, fan-out 1, flush window 1 s", SlowLinks, TimeSpan.FromSeconds(1), new("3e", 20, 1_000, 2_000)),
    ];

    public override MeasurementReport Run(Action<string> progress)
    {
        var figures = new List<Figure>();
        var rows = new List<ImmutableArray<string>>();
        foreach (var setting in Settings)
        {
            var (operations, latencies, sent) = Measure(setting);
            var perOperation = (double)sent.Messages / operations;
            var median = latencies.Quantile(0.5);
            progress($"{setting.Name}: {Sample.Text(perOperation, 1)} messages per operation");
            rows.Add([
                setting.Name,
                PerOperation(sent.Of(nameof(GossipMessage.Push))),
                PerOperation(sent.Of(nameof(GossipMessage.PushAck))),
                PerOperation(
                    sent.Of(
                        nameof(GossipMessage.DigestRoot),
                        nameof(GossipMessage.DigestEqual),
                        nameof(GossipMessage.DigestBuckets),
                        nameof(GossipMessage.DigestContexts)
                    )
                ),
                PerOperation(sent.Of(nameof(GossipMessage.Pull), nameof(GossipMessage.PullReply))),
            ]);
            if (setting.Target is { } target)
            {
                figures.AddRange(
                    new Figure(
                        $"challenge {target.Challenge}, {setting.Name}: messages per operation",
                        Sample.Text(perOperation, 1),
                        $"< {target.Messages}",
                        "12.0 (Maelstrom's tree)",
                        perOperation < target.Messages
                    ),
                    new Figure(
                        $"challenge {target.Challenge}, {setting.Name}: median latency",
                        $"{median:f0} ms",
                        $"< {target.Median} ms",
                        "386 ms (Maelstrom's tree)",
                        median < target.Median
                    ),
                    new Figure(
                        $"challenge {target.Challenge}, {setting.Name}: longest latency",
                        $"{latencies.Max:f0} ms",
                        $"< {target.Max} ms",
                        "505 ms (Maelstrom's tree)",
                        latencies.Max < target.Max
                    )
                );
            }

            string PerOperation(long messages) => Sample.Text((double)messages / operations, 1);
        }

        return new MeasurementReport(
            [.. figures],
            new ResultTable("Messages per operation", ["options", "pushes", "acknowledgements", "digests", "pulls and answers"], [.. rows])
        );
    }

    private static (int Operations, Sample Latencies, MessageTally Sent) Measure(Setting setting)
    {
        var cluster = new MeasuredGossip(
            seed: 3,
            Nodes,
            LinkDelay,
            setting.Gossip,
            setting.FixedWindow is { } window
                ? new ReplicationOptions { FlushWindow = window, DeltasPerSecondMax = null }
                : new ReplicationOptions()
        );
        cluster.Advance(Recovery);
        cluster.Sent.Clear();
        var prng = new Prng(3);
        var latencies = new List<double>();
        var inFlight = new SortedDictionary<string, (MonotonicTime Since, int Missing)>(StringComparer.Ordinal);
        cluster.Joined = presence =>
        {
            var (since, missing) = inFlight[presence.Ref];
            inFlight[presence.Ref] = (since, missing - 1);
            if (missing == 1)
                latencies.Add((cluster.Events.Now - since).TotalMilliseconds);
        };
        var operations = 0;
        var broadcasts = 0;
        for (var passed = prng.Exponential(TimeSpan.FromSeconds(1 / OperationsPerSecond)); passed < Load; )
        {
            operations++;
            if (prng.Chance(0.5))
            {
                broadcasts++;
                inFlight[cluster.Track(prng.Pick(cluster.Nodes))] = (cluster.Events.Now, Nodes);
            }

            var gap = prng.Exponential(TimeSpan.FromSeconds(1 / OperationsPerSecond));
            cluster.Advance(gap);
            passed += gap;
        }

        cluster.Advance(Recovery);
        if (latencies.Count != broadcasts)
        {
            throw new InvalidOperationException($"{latencies.Count} of {broadcasts} broadcasts have reached every node");
        }

        return (operations, new Sample(latencies), cluster.Sent);
    }

    private sealed record Setting(string Name, GossipOptions Gossip, TimeSpan? FixedWindow, ChallengeTarget? Target);

    private sealed record ChallengeTarget(string Challenge, int Messages, int Median, int Max);
}
