namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures call latency on a surviving node while a failed node's presences are removed.</summary>
internal sealed class DeathScenario : Scenario
{
    private const int Count = 100_000;
    private const int Topics = 10;
    private const int LargestDiff = 1_000;

    public override string Name => "death";

    public override string Title => "Responsiveness during a node failure";

    public override string Method =>
        $"A process that holds {Count:n0} presences in {Topics} topics is killed. Until they have all left, a survivor tracks a "
        + "presence and lists a topic every millisecond, and a subscriber reads the diffs of one topic.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var local = await TrackerStore.StartAsync();
        await using var third = await NodeProcess.StartAsync(local.Address);
        await using var victim = await NodeProcess.StartAsync(local.Address);
        progress("filling the cluster");
        await victim.PreloadAsync(Count, Topics);
        await local.WaitForCountAsync(Count);
        await using var subscription = await local.Tracker.SubscribeAsync(Presences.TopicOf(0));
        var largest = Task.Run(async () =>
        {
            var events = 0;

            // Not Diffs(), which combines the diffs of a reader that is behind.
            await foreach (var diff in subscription.ReadAllAsync())
            {
                events = Math.Max(events, diff.Events.Length);
                if (diff.After.MetaCount == 0)
                {
                    break;
                }
            }

            return events;
        });
        progress("killing it");
        await victim.KillAsync();
        List<double> tracks = [];
        List<double> lists = [];
        for (var i = 0; local.Count > 0; i++)
        {
            var presence = Presences.Make(1, topics: 1, first: Count + i)[0] with { Topic = $"survivors:{i % 100}" };
            var before = Stopwatch.GetTimestamp();
            await local.TrackAsync(presence);
            var between = Stopwatch.GetTimestamp();
            local.Tracker.List(Presences.TopicOf(i % Topics));
            lists.Add(Stopwatch.GetElapsedTime(between).TotalMilliseconds);
            tracks.Add(Stopwatch.GetElapsedTime(before, between).TotalMilliseconds);
            await local.UntrackAsync(presence);
            await Task.Delay(TimeSpan.FromMilliseconds(1));
        }

        var (track, list, diff) = (new Times(tracks), new Times(lists), await largest);
        return
        [
            new ScenarioLine("track, p99", " ms", track.Percentile99, [], []),
            new ScenarioLine("track, max", " ms", track.Longest, [], []),
            new ScenarioLine("list, p99", " ms", list.Percentile99, [], []),
            new ScenarioLine("largest diff", " events", diff, [], [Target.AtMost("events", diff, LargestDiff)]),
        ];
    }
}
