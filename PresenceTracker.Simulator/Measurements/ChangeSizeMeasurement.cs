namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures whether traffic depends on the size of a change, and not on the size of the state.</summary>
/// <remarks>
/// Two nodes with one shard hold identical presences, and then one makes a batch of changes. <em>Pushed</em> is all bytes that deliver
/// them, including acknowledgements and excluding digests; anything over the 256 KB window is pulled. <em>Repaired</em> is all bytes of the
/// digest rounds and pulls that deliver the same changes when the push is lost, until both nodes are idle.
/// </remarks>
internal sealed class ChangeSizeMeasurement()
    : Measurement(
        "change-size",
        "Bytes per change, for states of 100 to 100,000 presences",
        "Two nodes with one shard. *Pushed* includes acknowledgements. *Repaired* is the digests and pulls that follow a lost " + "push."
    )
{
    private const int PresencesPerBatch = 1_000;

    private static readonly TimeSpan LinkDelay = TimeSpan.FromMilliseconds(0.5);
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(10);
    private static readonly int[] States = [100, 1_000, 10_000, 100_000];
    private static readonly int[] Changes = [1, 10, 100, 1_000, 10_000];

    public override MeasurementReport Run(Action<string> progress)
    {
        var rows = new List<ImmutableArray<string>>();
        var oneChange = new List<(double State, double Pushed, double Repaired, double Joined)>();
        var byChange = new List<(double Change, double Pushed, double Repaired)>();
        foreach (var state in States)
        {
            var pushes = Create(state, isPushed: true, out _);
            var repairs = Create(state, isPushed: false, out var joined);
            foreach (var change in Changes)
            {
                var (pushed, repaired) = (BytesOf(pushes, change), BytesOf(repairs, change));
                if (change == 1 || state == States[^1])
                {
                    rows.Add([$"{state:n0}", $"{change:n0}", $"{pushed:n0}", $"{repaired:n0}"]);
                }

                if (change == 1)
                {
                    oneChange.Add((state, pushed, repaired, joined));
                }

                if (state == States[^1])
                {
                    byChange.Add((change, pushed, repaired));
                }
            }

            progress($"{state} presences");
        }

        var growth = oneChange.Max(point => point.Pushed) / oneChange.Min(point => point.Pushed);
        return new MeasurementReport(
            [
                new Figure(
                    "Bytes pushed for one change, max / min over all state sizes",
                    Sample.Text(growth),
                    "≤ 1.10",
                    "1,000 (sending the whole state)",
                    growth <= 1.1
                ),
            ],
            new ResultTable("Bytes", ["presences", "changes", "pushed", "repaired by digests"], [.. rows])
        )
        {
            Plots =
            [
                new Plot(
                    "bytes-by-state",
                    "Bytes for one change, by state size",
                    new PlotAxis("presences", IsLogarithmic: true),
                    new PlotAxis("bytes", IsLogarithmic: true),
                    [
                        new PlotLine("pushed", 0, IsReference: false, [.. oneChange.Select(point => (point.State, point.Pushed))]),
                        new PlotLine(
                            "repaired by digests",
                            1,
                            IsReference: false,
                            [.. oneChange.Select(point => (point.State, point.Repaired))]
                        ),
                        new PlotLine(
                            "full state sent to a joining node",
                            2,
                            IsReference: true,
                            [.. oneChange.Select(point => (point.State, point.Joined))]
                        ),
                    ]
                ),
                new Plot(
                    "bytes-by-change",
                    "Bytes by number of changes, at 100,000 presences",
                    new PlotAxis("changes", IsLogarithmic: true),
                    new PlotAxis("bytes", IsLogarithmic: true),
                    [
                        new PlotLine("pushed", 0, IsReference: false, [.. byChange.Select(point => (point.Change, point.Pushed))]),
                        new PlotLine(
                            "repaired by digests",
                            1,
                            IsReference: false,
                            [.. byChange.Select(point => (point.Change, point.Repaired))]
                        ),
                    ]
                ),
            ],
        };
    }

    private static MeasuredGossip Create(int state, bool isPushed, out long joined)
    {
        var cluster = new MeasuredGossip(seed: 9, nodes: 2, LinkDelay, new GossipOptions { ShardCount = 1, PushEnabled = isPushed });
        for (var tracked = 0; tracked < state; tracked += Math.Min(state, PresencesPerBatch))
        {
            cluster.Track(cluster.Nodes[0], count: Math.Min(state, PresencesPerBatch));
        }

        cluster.Advance(Settling);
        joined = cluster.Sent.Bytes;
        return cluster;
    }

    private static long BytesOf(MeasuredGossip cluster, int change)
    {
        cluster.Sent.Clear();
        cluster.Track(cluster.Nodes[0], count: change);
        cluster.Advance(Settling);

        // With push enabled, digests repair nothing. EqualStatesMeasurement measures their cost.
        return cluster.Nodes[0].Options.Gossip.PushEnabled
            ? cluster.Sent.BytesOf(
                nameof(GossipMessage.Push),
                nameof(GossipMessage.PushAck),
                nameof(GossipMessage.Pull),
                nameof(GossipMessage.PullReply)
            )
            : cluster.Sent.Bytes;
    }
}
