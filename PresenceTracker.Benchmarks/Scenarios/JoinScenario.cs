namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures the initial synchronization of a new node.</summary>
internal sealed class JoinScenario : Scenario
{
    private const int Count = 500_000;
    private const int Topics = 5_000;

    public override string Name => "sync";

    public override string Title => "Initial synchronization of a new node";

    public override string Method =>
        $"One process is loaded with {Count:n0} presences in {Topics:n0} topics, and then garbage collected to resemble a long-running "
        + "node. A second, newly started process joins it. Both continuously send trivial requests to each of their shards to measure "
        + "stalls. Byte counts cover the tracker's messages.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        // Start and stop a node first, to exclude the process's one-time startup cost.
        await (await TrackerStore.StartAsync()).DisposeAsync();
        await using var source = await NodeProcess.StartAsync();
        progress("filling the cluster");
        await source.PreloadAsync(Count, Topics);
        progress("joining");
        await source.ProbeAsync();
        var clock = Stopwatch.StartNew();
        await using var joining = TrackerStore.Start(source.Address);
        var probe = ShardProbe.Start(joining.Tracker);
        var listing = Task.Run(() => TimeListsAsync(joining));
        await joining.Tracker.Ready;
        var ready = clock.Elapsed.TotalSeconds;
        while (joining.Count < Count)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(5));
        }

        var complete = clock.Elapsed.TotalSeconds;
        var lists = await listing;
        var joiningStall = (await probe.StopAsync()).TotalMilliseconds;
        var sourceStall = await source.EndProbeAsync();
        var bytes = joining.Tracker.Nodes.Sum(node => node.Received.Bytes) / (double)Count;
        return
        [
            new ScenarioLine("until all are listed", " s", complete, [], [Target.AtMost("s", complete, 4)]),
            new ScenarioLine("until the node is ready", " s", ready, [], []),
            new ScenarioLine("bytes received per presence", " B", bytes, [], [Target.AtMost("B", bytes, 190)]),
            new ScenarioLine("list on the new node, p99", " ms", lists.Percentile99, [], [Target.AtMost("ms", lists.Percentile99, 5)]),
            new ScenarioLine("longest shard stall on the new node", " ms", joiningStall, [], []),
            new ScenarioLine("longest shard stall on the source node", " ms", sourceStall, [], []),
        ];
    }

    private static async Task<Times> TimeListsAsync(TrackerStore joining)
    {
        List<double> lists = [];
        do
        {
            var before = Stopwatch.GetTimestamp();
            joining.Tracker.List(Presences.TopicOf(lists.Count % Topics));
            lists.Add(Stopwatch.GetElapsedTime(before).TotalMilliseconds);
            await Task.Delay(TimeSpan.FromMilliseconds(5));
        } while (joining.Count < Count);
        return new Times(lists);
    }
}
