namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures whether the heap grows as presences join and leave.</summary>
internal sealed class LeakScenario : Scenario
{
    private const int Live = 10_000;
    private const int Changes = 1_000_000;
    private const int Callers = 64;

    public override string Name => "leak";

    public override string Title => "Heap growth under churn";

    public override string Method =>
        $"Two nodes in one process hold {Live:n0} presences, while {Changes / 2:n0} others are tracked and untracked. The heap is "
        + $"sampled after a full garbage collection every {2 * Live:n0} changes, and averaged, because each log varies between half and "
        + $"all of its size. The mean is compared with that of the preceding {Changes:n0} changes. As many changes again run first, to "
        + "fill the logs.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var one = await TrackerStore.StartAsync();
        await using var two = await TrackerStore.StartAsync(one.Address);
        await one.TrackManyAsync(Presences.Make(Live, topics: 100));
        progress("filling the logs");
        var transient = Presences.Make(Live, topics: 100, first: Live);
        await ChangeAsync();
        progress("changes");
        var before = await ChangeAsync();
        var after = await ChangeAsync();
        GC.KeepAlive(transient);
        return
        [
            new ScenarioLine(
                "mean heap",
                " MB",
                after / 1e6,
                [new PeerValue("before", before / 1e6)],
                [Target.AtMost("of the heap before", after / before, 1.01)]
            ),
        ];

        async Task<double> ChangeAsync()
        {
            List<long> heaps = [];
            for (var made = 0; made < Changes; made += 2 * Live)
            {
                await Scenarios.Callers.RunAsync(Callers, transient, one.TrackAsync);
                await Scenarios.Callers.RunAsync(Callers, transient, one.UntrackAsync);
                await two.WaitForCountAsync(Live);
                heaps.Add(Heap.Bytes());
            }

            return heaps.Average();
        }
    }
}
