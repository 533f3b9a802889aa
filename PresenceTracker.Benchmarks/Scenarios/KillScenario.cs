namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures how long the presences of a killed process stay listed.</summary>
internal sealed class KillScenario(int kills) : Scenario
{
    private const int Count = 100;

    public override string Name => "detection";

    public override string Title => "Failure detection time";

    public override string Method =>
        $"In a three-node cluster, a process that has {Count} presences without a leave grace is killed with kill -9, {kills} times "
        + "at different moments. The result is the time until the last leave on one of the survivors.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var here = await TrackerStore.StartAsync();
        await using var third = await NodeProcess.StartAsync(here.Address);
        List<double> times = [];
        for (var kill = 1; kill <= kills; kill++)
        {
            progress($"kill {kill} of {kills}");
            await using var victim = await NodeProcess.StartAsync(here.Address);
            await victim.PreloadAsync(Count, topics: 1);
            await here.WaitForCountAsync(Count);

            // Spread the kills evenly over the one-second probe period.
            await Task.Delay(TimeSpan.FromSeconds(kill / (double)kills));
            var clock = Stopwatch.StartNew();
            await victim.KillAsync();
            await here.WaitForCountAsync(0);
            times.Add(clock.Elapsed.TotalSeconds);
        }

        var all = new Times(times);
        return
        [
            new ScenarioLine($"longest of {kills} kills", " s", all.Longest, [], [Target.AtMost("s", all.Longest, 8)]),
            new ScenarioLine("median", " s", all.Median, [], []),
        ];
    }
}
