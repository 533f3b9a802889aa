namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures the initial synchronization of a new node.</summary>
/// <param name="isBrief">Whether to skip the run that measures stalls.</param>
internal sealed class JoinScenario(bool isBrief) : Scenario
{
    private const int Count = 500_000;
    private const int Topics = 5_000;

    public override string Name => "sync";

    public override string Title => "Initial synchronization of a new node";

    public override string Method =>
        $"One process is loaded with {Count:n0} presences in {Topics:n0} topics, and then garbage collected to resemble a long-running "
        + "node. A new process joins it, and the time includes its start. In a second run, both nodes probe each shard every millisecond "
        + "to measure stalls. Byte counts cover the tracker's messages.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress) =>
        [await MeasureTimeAsync(progress), .. isBrief ? [] : await MeasureStallsAsync(progress)];

    // In this process, the time would depend on the code that earlier benchmarks have compiled.
    private static async Task<ScenarioLine> MeasureTimeAsync(Action<string> progress)
    {
        progress("a new process");
        await using var source = await NodeProcess.StartAsync();
        await source.PreloadAsync(Count, Topics);
        var clock = Stopwatch.StartNew();
        await using var joining = await NodeProcess.StartAsync(source.Address);
        await joining.WaitForCountAsync(Count);
        return new("until the node is ready and lists all", " s", clock.Elapsed.TotalSeconds, [], []);
    }

    private static async Task<ScenarioLine[]> MeasureStallsAsync(Action<string> progress)
    {
        progress("with probes");

        // Start and stop a node first, to exclude the process's one-time startup cost.
        await (await TrackerStore.StartAsync()).DisposeAsync();
        await using var source = await NodeProcess.StartAsync();
        await source.PreloadAsync(Count, Topics);
        await source.ProbeAsync();
        var clock = Stopwatch.StartNew();
        await using var joining = TrackerStore.Start(source.Address);
        var probe = ShardProbe.Start(joining.Tracker);
        var listing = Task.Run(() => TimeListsAsync(joining));
        await joining.Tracker.Ready;
        await joining.WaitForCountAsync(Count);
        var complete = clock.Elapsed.TotalSeconds;
        var lists = await listing;
        var joiningStall = (await probe.StopAsync()).TotalMilliseconds;
        var sourceStall = await source.EndProbeAsync();
        var bytes = joining.Tracker.Nodes.Sum(node => node.Received.Bytes) / (double)Count;
        return
        [
            new ScenarioLine("with probes, excluding the start", " s", complete, [], []),
            new ScenarioLine("bytes received per presence", " B", bytes, [], [Target.AtMost("B", bytes, 190)]),
            new ScenarioLine("list on the new node, p99", " ms", lists.Percentile99, [], []),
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
