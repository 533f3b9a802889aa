namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures the rate of changes that a node can replicate without falling behind.</summary>
internal sealed class SustainedScenario : Scenario
{
    private const int Samples = 500;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);
    private static readonly int[] Rates = [10_000, 25_000, 50_000];

    public override string Name => "sustained";

    public override string Title => "Sustained replication rate";

    public override string Method =>
        "One process tracks and untracks presences in 100 topics at a fixed rate, with one call per change and at most 256 in flight. "
        + $"A second process receives all changes. One timestamped presence every {Pause.TotalMilliseconds} ms measures the lag.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var local = await TrackerStore.StartAsync();
        await using var remote = await NodeProcess.StartAsync(local.Address);
        List<ScenarioLine> lines = [];
        foreach (var rate in Rates)
        {
            progress($"{rate:n0}/s");
            await remote.ChurnAsync(rate);
            await TimestampedPresences.ReceiveAsync(local.Tracker, Samples / 5, () => remote.TrackTimestampedAsync(Samples / 5, Pause));
            var lag = await TimestampedPresences.ReceiveAsync(local.Tracker, Samples, () => remote.TrackTimestampedAsync(Samples, Pause));
            var reached = await remote.EndChurnAsync();
            lines.Add(new ScenarioLine($"of {rate:n0} changes/s requested", "/s", reached, [], []));
            lines.Add(new ScenarioLine($"lag at that rate, p99", " ms", lag.Percentile99, [], []));
        }

        return lines;
    }
}
