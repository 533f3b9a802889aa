namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Restarts one of three nodes that hold a very large list, and compares time and memory with a tenth of that list.</summary>
internal sealed class RestartScenario(int presences) : Scenario
{
    public const int PresencesDefault = 5_000_000;
    public const int PresencesMin = 1_000;

    private const int Nodes = 3;
    private const int RoomSize = 10;

    // Time per presence varies more between runs than memory does, and grows once the list no longer fits in the CPU cache.
    private const double TimeGrowthMax = 1.5;
    private const double MemoryGrowthMax = 1.2;

    public override string Name => "restart";

    public override string Title => "Restart of a node with a very large list";

    public override string Method =>
        $"Three processes each track a third of the presences, in rooms of {RoomSize}, as fast as they can. They have both "
        + "[recommended GC limits](../operations/scaling.md#runtime-settings). One process is then killed with kill -9 and started again "
        + "at the same address. When it is ready, it tracks its third again. Each process samples its view of the others every 5 ms. The "
        + "run is compared with one that has a tenth of the presences.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        var small = await MeasureAsync(presences / 10, progress);
        var large = await MeasureAsync(presences, progress);
        return
        [
            Line($"{presences:n0} presences: restart until ready", " s", run => run.ReadySeconds, TimeGrowthMax),
            Line("restart until all nodes list everything again", " s", run => run.RecoverySeconds, TimeGrowthMax),
            Line("initial load until all nodes list everything", " s", run => run.LoadSeconds, TimeGrowthMax),
            Line("largest heap after a full garbage collection", " MB", run => run.HeapBytes / 1e6, MemoryGrowthMax),
            Line("largest peak working set", " MB", run => run.PeakBytes / 1e6, MemoryGrowthMax),
            Line("longest pause of a process", " ms", run => run.LongestPauseMs),
            Line("suspicions during the initial load", "", run => run.LoadSuspicions),
            Line("suspicions of a running node after the kill", "", run => run.RestartSuspicions) with
            {
                Targets = [Target.AtMost("in both runs", small.RestartSuspicions + large.RestartSuspicions, 0)],
            },
        ];

        ScenarioLine Line(string what, string unit, Func<Run, double> value, double? growthMax = null) =>
            new(
                what,
                unit,
                value(large),
                [new PeerValue($"with {presences / 10:n0}", value(small))],
                growthMax is { } limit ? [Target.AtMost("times as much per presence", value(large) / value(small) / 10, limit)] : []
            );
    }

    private static async Task<Run> MeasureAsync(int presences, Action<string> progress)
    {
        var (share, topics) = (presences / Nodes, presences / RoomSize);
        var port = Ports.Free();
        await using var first = await StartNodeAsync();
        await using var second = await StartNodeAsync(first.Address);
        await using var victim = await StartNodeAsync(first.Address, port);

        progress($"tracking {presences:n0} presences");
        var clock = Stopwatch.StartNew();
        NodeProcess[] before = [first, second, victim];
        await Task.WhenAll(before.Select(TrackShareAsync));
        await Task.WhenAll(before.Select(node => node.WaitForCountAsync(presences)));
        var load = clock.Elapsed.TotalSeconds;
        var loadStalls = await Task.WhenAll(before.Select(node => node.TakeStallsAsync()));
        var killed = await victim.ProcessIdAsync();

        progress($"restarting a node after {load:f1} s");
        clock.Restart();
        await victim.KillAsync();
        await using var restarted = await StartNodeAsync(first.Address, port);
        var ready = clock.Elapsed.TotalSeconds;

        // The killed process's presences must be gone first, or they would count in place of the new ones.
        progress($"ready after {ready:f1} s");
        NodeProcess[] after = [first, second, restarted];
        await Task.WhenAll(after.Select(node => node.WaitForCountAsync(2 * share)));
        await TrackShareAsync(restarted, Nodes - 1);
        await Task.WhenAll(after.Select(node => node.WaitForCountAsync(presences)));
        var recovery = clock.Elapsed.TotalSeconds;
        var restartStalls = await Task.WhenAll(after.Select(node => node.TakeStallsAsync()));
        var loadSuspicions = loadStalls.Sum(node => node.Suspected.Length);
        var restartSuspicions = restartStalls.Sum(node => node.Suspected.Count(id => id != killed));
        var longestPause = loadStalls.Concat(restartStalls).Max(node => node.LongestPauseMs);
        var peak = after.Max(node => node.PeakMemoryBytes);

        // This comes last, because a forced collection of a large heap pauses a process for long enough to be suspected.
        progress($"recovered after {recovery:f1} s");
        var heaps = await Task.WhenAll(after.Select(node => node.HeapBytesAsync()));
        return new Run(load, ready, recovery, heaps.Max(), peak, longestPause, loadSuspicions, restartSuspicions);

        Task TrackShareAsync(NodeProcess node, int index) =>
            node.TrackAsync(first: index * share, count: index == Nodes - 1 ? presences - (index * share) : share, topics);
    }

    private static Task<NodeProcess> StartNodeAsync(string? seed = null, int port = 0) =>
        NodeProcess.StartAsync(seed, port, isWatched: true, hasGcBudgets: true);

    private sealed record Run(
        double LoadSeconds,
        double ReadySeconds,
        double RecoverySeconds,
        double HeapBytes,
        double PeakBytes,
        double LongestPauseMs,
        int LoadSuspicions,
        int RestartSuspicions
    );
}
