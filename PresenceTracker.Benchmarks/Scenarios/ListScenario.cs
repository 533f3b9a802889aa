using System.Collections.Concurrent;
using PresenceTracker.Protocol.Presences;
using StackExchange.Redis;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures how often per second a topic can be listed and enumerated, with and without concurrent writes.</summary>
internal sealed class ListScenario(bool withPeers) : Scenario
{
    private const int WritesPerSecond = 5_000;
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(3);
    private static readonly int[] Sizes = [10, 1_000, 10_000];

    public override string Name => "list";

    public override string Title => "List throughput";

    public override string Method =>
        $"One caller lists a topic and reads every key, for {Duration.TotalSeconds} s. The baseline copies the topic, because a reader "
        + "must not see a partial change. Redis runs on the same machine, and returns the topic's hash with `HGETALL`. Then two callers "
        + $"list the topic on separate threads, without Redis, while {WritesPerSecond:n0} presences per second are tracked and untracked.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        List<ScenarioLine> lines = [];
        foreach (var size in Sizes)
        {
            var presences = Presences.Make(size + WritesPerSecond, topics: 1);
            var topic = presences[0].Topic;
            await using var tracker = await TrackerStore.StartAsync();
            await using var baseline = new BaselineStore();
            await Callers.RunAsync(64, presences[..size], tracker.TrackAsync);
            await Callers.RunAsync(64, presences[..size], baseline.TrackAsync);
            progress($"lists of {size:n0}");
            var ours = await ReadAsync(1, () => Enumerate(tracker.Tracker.List(topic)));
            var theirs = await ReadAsync(1, () => Enumerate(baseline.List(topic)));
            lines.Add(
                new ScenarioLine(
                    $"list of {size:n0}, 1 caller",
                    "/s",
                    ours.Rate,
                    [new PeerValue("baseline", theirs.Rate), .. await ReadFromRedisAsync(presences[..size])],
                    [],
                    new PlotPoint("Lists read per second", "presences in the topic", size)
                )
            );

            progress($"lists of {size:n0} under writes");
            var (oursWithWrites, written) = await UnderWritesAsync(tracker, presences[size..], () =>
                Enumerate(tracker.Tracker.List(topic))
            );
            var (theirsWithWrites, _) = await UnderWritesAsync(baseline, presences[size..], () => Enumerate(baseline.List(topic)));
            lines.Add(
                new ScenarioLine(
                    $"list of {size:n0}, 2 callers, {WritesPerSecond:n0} writes/s",
                    "/s",
                    oursWithWrites.Rate,
                    [new PeerValue("baseline", theirsWithWrites.Rate)],
                    [Target.AtLeast("of the requested write rate", written / WritesPerSecond, 0.99)]
                )
            );
            var withoutWrites = await ReadAsync(2, () => Enumerate(tracker.Tracker.List(topic)));
            lines.Add(
                new ScenarioLine(
                    $"list of {size:n0}, 2 callers, p99",
                    " µs",
                    oursWithWrites.Percentile99,
                    [new PeerValue("without writes", withoutWrites.Percentile99)],
                    [Target.AtMost("times the p99 without writes", oursWithWrites.Percentile99 / withoutWrites.Percentile99, 2)]
                )
            );
        }

        return lines;
    }

    /// <returns>Nothing without peers, or if <c>redis-server</c> is not on the PATH.</returns>
    private async Task<PeerValue[]> ReadFromRedisAsync(PresenceKey[] presences)
    {
        await using var redis = withPeers ? await RedisStore.StartAsync() : null;
        if (redis is null)
            return [];

        await Callers.RunAsync(64, presences, redis.TrackAsync);
        return [new PeerValue(redis.Name, (await ReadAsync(1, () => Enumerate(redis.List(presences[0].Topic)))).Rate)];
    }

    private static int Enumerate(HashEntry[] hash) => (int)hash.Sum(entry => entry.Name.Length());

    private static int Enumerate(TopicView view)
    {
        var characters = 0;
        foreach (var presence in view)
        {
            characters += presence.Key.Length;
        }

        return characters;
    }

    private static int Enumerate(KeyValuePair<(string Key, string Owner), byte[]>[] copy)
    {
        var characters = 0;
        foreach (var (id, _) in copy)
        {
            characters += id.Key.Length;
        }

        return characters;
    }

    private static async Task<(Reads Reads, double WritesPerSecond)> UnderWritesAsync(
        IPresenceStore store,
        PresenceKey[] presences,
        Func<int> read
    )
    {
        var churn = Churn.Start(store, presences, WritesPerSecond);
        var reads = await ReadAsync(2, read);
        return (reads, await churn.StopAsync());
    }

    private static async Task<Reads> ReadAsync(int callers, Func<int> read)
    {
        var times = new ConcurrentBag<List<long>>();
        var warm = Stopwatch.StartNew();
        while (warm.Elapsed < Duration / 6)
        {
            read();
        }

        var clock = Stopwatch.StartNew();

        // The readers never yield, so they get dedicated threads. On the thread pool, they would starve the writers.
        await Task.WhenAll(
            Enumerable
                .Range(0, callers)
                .Select(_ =>
                    Task.Factory.StartNew(
                        () =>
                        {
                            var own = new List<long>(1 << 20);
                            long now;
                            for (var before = Stopwatch.GetTimestamp(); clock.Elapsed < Duration; before = now)
                            {
                                read();
                                now = Stopwatch.GetTimestamp();
                                own.Add(now - before);
                            }

                            times.Add(own);
                        },
                        CancellationToken.None,
                        TaskCreationOptions.LongRunning,
                        TaskScheduler.Default
                    )
                )
        );
        var seconds = clock.Elapsed.TotalSeconds;
        var all = times.SelectMany(own => own).Order().ToList();
        return new Reads(all.Count / seconds, all[(int)(all.Count * 0.99)] * 1e6 / Stopwatch.Frequency);
    }

    /// <param name="Percentile99">In µs.</param>
    private sealed record Reads(double Rate, double Percentile99);
}
