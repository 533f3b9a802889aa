namespace PresenceTracker.Simulator.Measurements;

/// <summary>Measures latency and traffic when every node of a large cluster writes at a high rate.</summary>
/// <remarks>
/// Runs 100 complete nodes with default options, on links with a delay of 0.2 ms plus 0.3 ms on average. 1 % of all messages are lost. Each
/// node makes 500 changes per second at random times: joins, updates and leaves in equal shares, in rooms of ten. The load runs for 0.5 s
/// before the measurement and 1.5 s during it, or 10 s with --full. <em>Propagation</em> is the time from a write until the last node has
/// applied it and all earlier writes of its shard. Message counts include gossip, overlay and failure detector messages. The simulator does
/// not model CPU time or bandwidth, and this run has no topic messages and does not replicate last-seen times.
/// </remarks>
internal sealed class ManyWritersMeasurement()
    : Measurement(
        "many-writers",
        "100 nodes that all write, with 50,000 changes per second in total",
        "Complete nodes with rooms of ten, for 1.5 s, with 1 % of the messages lost. CPU time, bandwidth, topic messages and "
            + "last-seen times are not modeled."
    )
{
    private const int Nodes = 100;
    private const int ChangesPerSecond = 50_000;
    private const double Loss = 0.01;
    private const int PropagationMsMax = 500;
    private const int MessagesPerSecondMax = 10_000;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(0.5);

    public override MeasurementReport Run(Action<string> progress) => Run(TimeSpan.FromSeconds(1.5), progress);

    public override MeasurementReport RunInFull(Action<string> progress) => Run(TimeSpan.FromSeconds(10), progress);

    private static MeasurementReport Run(TimeSpan duration, Action<string> progress)
    {
        var cluster = new BusyCluster(SwarmOptions.Default(seed: 1, Nodes), Loss);
        progress("the overlay has formed");
        cluster.Write(ChangesPerSecond, WarmUp);
        progress("the warm-up is over");
        var load = cluster.Write(ChangesPerSecond, duration);
        progress("the load is over");
        var settled = cluster.Settle();
        var hasConverged = settled is not null && cluster.ListsAreCorrect();
        var propagation = new Sample(load.PropagationMs);
        var sent = new Sample(load.SentByNode.Select(count => count / duration.TotalSeconds));
        var received = new Sample(load.ReceivedByNode.Select(count => count / duration.TotalSeconds));
        var perNodeAndSecond = 1 / duration.TotalSeconds / Nodes;
        return new MeasurementReport(
            [
                new Figure(
                    "all nodes list exactly the live presences, after the last write",
                    hasConverged ? $"{settled!.Value.TotalMilliseconds:f0} ms" : "never",
                    "converges",
                    "—",
                    hasConverged
                ),
                new Figure(
                    $"propagation of {propagation.Count:n0} changes: p99",
                    $"{Sample.Text(propagation.Quantile(0.99), 0)} ms",
                    $"≤ {PropagationMsMax} ms",
                    "—",
                    propagation.Quantile(0.99) <= PropagationMsMax
                ),
                new Figure(
                    "messages/s per node, mean",
                    $"{sent.Mean:n0}",
                    $"≤ {MessagesPerSecondMax:n0}",
                    "49,500 (one message per change)",
                    sent.Mean <= MessagesPerSecondMax
                ),
                new Figure(
                    "messages/s received by the busiest node",
                    $"{received.Max:n0}",
                    $"≤ {MessagesPerSecondMax:n0}",
                    "49,500 (one message per change)",
                    received.Max <= MessagesPerSecondMax
                ),
                new Figure(
                    "messages/s sent by the busiest node",
                    $"{sent.Max:n0}",
                    $"≤ {MessagesPerSecondMax:n0}",
                    "—",
                    sent.Max <= MessagesPerSecondMax
                ),
            ],
            new ResultTable(
                "Propagation of a change",
                ["median ms", "max ms"],
                [
                    [Sample.Text(propagation.Quantile(0.5), 0), Sample.Text(propagation.Max, 0)],
                ]
            ),
            new ResultTable(
                "The most frequent messages that the mean node sends",
                ["message", "per second", "KB per second"],
                [
                    .. load
                        .Sent.Kinds.Where(kind => load.Sent.Of(kind) * perNodeAndSecond >= 10)
                        .Select(kind =>
                            ImmutableArray.Create(
                                kind,
                                $"{load.Sent.Of(kind) * perNodeAndSecond:n0}",
                                $"{load.Sent.BytesOf(kind) * perNodeAndSecond / 1_000:n0}"
                            )
                        ),
                ]
            )
        );
    }
}
