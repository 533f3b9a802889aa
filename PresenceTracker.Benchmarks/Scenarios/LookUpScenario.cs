namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures the throughput of key lookups, topic counts, and queries for the topics of a key.</summary>
internal sealed class LookUpScenario : Scenario
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(2);
    private static readonly int[] Sizes = [10, 10_000];

    public override string Name => "lookup";

    public override string Title => "Lookup throughput";

    public override string Method =>
        $"One caller looks up keys, counts the topic, and queries the topics of a key, for {Duration.TotalSeconds} s each, in topics "
        + "of 10 and 10,000 presences. The baseline looks up one entry by key and owner.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        List<ScenarioLine> lines = [];
        Dictionary<string, double> before = [];
        foreach (var size in Sizes)
        {
            var presences = Presences.Make(size, topics: 1);
            await using var store = await TrackerStore.StartAsync();
            await using var baseline = new BaselineStore();
            await Callers.RunAsync(64, presences, store.TrackAsync);
            await Callers.RunAsync(64, presences, baseline.TrackAsync);
            progress($"look-ups in {size:n0}");
            var tracker = store.Tracker;
            var lookUp = Measure(presences, presence => baseline.Find(presence.Topic, presence.Key, presence.Owner)!.Length);
            foreach (
                var (what, rate) in new (string, double)[]
                {
                    ("get by key", Measure(presences, presence => tracker.GetByKey(presence.Topic, presence.Key).Count)),
                    ("count", Measure(presences, presence => tracker.Count(presence.Topic).Metas)),
                    ("topics of a key", Measure(presences, presence => tracker.TopicsOf(presence.Key).Count)),
                }
            )
            {
                List<Target> targets = [];
                if (before.TryGetValue(what, out var small))
                {
                    targets.Add(Target.AtLeast($"of the rate with {Sizes[0]}", rate / small, 0.5));
                }

                before[what] = rate;
                lines.Add(new ScenarioLine($"{what}, topic of {size:n0}", "/s", rate, [new PeerValue("baseline", lookUp)], [.. targets]));
            }
        }

        return lines;
    }

    private static double Measure(PresenceKey[] presences, Func<PresenceKey, int> read)
    {
        Count(presences, read, Duration / 4);
        return Count(presences, read, Duration);
    }

    private static double Count(PresenceKey[] presences, Func<PresenceKey, int> read, TimeSpan duration)
    {
        var clock = Stopwatch.StartNew();
        long reads = 0;
        while (clock.Elapsed < duration)
        {
            // Check the clock rarely, because reading it costs as much as a lookup.
            for (var i = 0; i < 1_000; i++)
            {
                read(presences[reads++ % presences.Length]);
            }
        }

        return reads / clock.Elapsed.TotalSeconds;
    }
}
