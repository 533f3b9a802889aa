namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures a surviving node while all users of a failed node rejoin on it.</summary>
internal sealed class ReturnScenario : Scenario
{
    private const int Owners = 20_000;
    private const int Topics = 200;
    private static readonly TimeSpan RampTime = TimeSpan.FromSeconds(5);

    public override string Name => "return";

    public override string Title => "Mass rejoin after a node failure";

    public override string Method =>
        $"A process that holds the presences of {Owners:n0} connections is killed. All of them are tracked again on a survivor, spread "
        + $"evenly over {RampTime.TotalSeconds} s, without waiting for each other. A failed call ends the run.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var local = await TrackerStore.StartAsync();
        await using var third = await NodeProcess.StartAsync(local.Address);
        await using var victim = await NodeProcess.StartAsync(local.Address);
        progress("filling the cluster");
        await victim.PreloadAsync(Owners, Topics);
        await local.WaitForCountAsync(Owners);
        await victim.KillAsync();
        progress("returning");
        var clock = Stopwatch.StartNew();
        List<Task<double>> calls = [];
        var pendingMax = 0;
        var answered = 0;
        foreach (var presence in Presences.Make(Owners, Topics))
        {
            while (calls.Count > clock.Elapsed / RampTime * Owners)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(1));
            }

            calls.Add(TrackAsync(presence));
            pendingMax = Math.Max(pendingMax, calls.Count - Volatile.Read(ref answered));
        }

        var times = new Times(await Task.WhenAll(calls));
        var all = clock.Elapsed.TotalSeconds;
        return
        [
            new ScenarioLine("until all are tracked", " s", all, [], []),
            new ScenarioLine("longest call", " ms", times.Longest, [], []),
            new ScenarioLine("peak concurrent calls", "", pendingMax, [], []),
        ];

        async Task<double> TrackAsync(PresenceKey presence)
        {
            var before = Stopwatch.GetTimestamp();
            await local.TrackAsync(presence);
            Interlocked.Increment(ref answered);
            return Stopwatch.GetElapsedTime(before).TotalMilliseconds;
        }
    }
}
