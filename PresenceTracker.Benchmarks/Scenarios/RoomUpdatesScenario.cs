using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>How many updates of one room's state three servers make together, compared with optimistic transactions on Redis.</summary>
internal sealed class RoomUpdatesScenario : Scenario
{
    private const int Intervals = 3;
    private const int IntervalSeconds = 2;

    private static readonly int[] CallersPerServer = [1, 2, 10];

    public override string Name => "room-updates";

    public override string Title => "Updates of one room compared with Redis";

    public override string Method =>
        $"""
            Callers on {LobbyCluster.Servers} servers increment a counter in one room's state, and await each call. The servers run in one
            process, over TCP. On Redis, each caller has a connection, and retries `WATCH`, `GET` and `MULTI` until it succeeds. That Redis has
            no replica, and notifies no server of a change. After a warm-up, the two alternate for {Intervals} intervals of
            {IntervalSeconds} s.
            """;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        var port = Ports.Free();
        using var redis = RedisStore.StartServer(port)
            ?? throw new InvalidOperationException("This benchmark needs redis-server on the PATH.");
        try
        {
            await using var cluster = new LobbyCluster();
            await cluster.StartAsync();
            List<ScenarioLine> lines = [];
            foreach (var callers in CallersPerServer)
            {
                progress($"{callers} callers on each server");
                lines.Add(await MeasureAsync(cluster, port, callers * LobbyCluster.Servers));
            }

            return lines;
        }
        finally
        {
            redis.Kill();
        }
    }

    private static async Task<ScenarioLine> MeasureAsync(LobbyCluster cluster, int redisPort, int callers)
    {
        var counters = await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => RedisCounter.ConnectAsync(redisPort)));
        var (ours, theirs) = (0.0, 0.0);
        for (var interval = -2; interval < Intervals; interval++)
        {
            var ourRate = await RateAsync(callers, caller => cluster.IncrementAsync(caller, "contended"));
            var theirRate = await RateAsync(callers, caller =>
                counters[caller].UpdateAsync("room", new LobbyCluster.Table(), LobbyCluster.Table.NextRound)
            );
            if (interval < 0)
                continue;

            ours += ourRate / Intervals;
            theirs += theirRate / Intervals;
        }

        foreach (var counter in counters)
            await counter.DisposeAsync();
        return new($"updates by {callers} callers", "/s", ours, [new("Redis", theirs)], [Target.AtLeast("of Redis", ours / theirs, 1)]);
    }

    private static async Task<double> RateAsync(int callers, Func<int, Task> update)
    {
        var watch = Stopwatch.StartNew();
        var counts = await Task.WhenAll(Enumerable.Range(0, callers).Select(CountAsync));
        return counts.Sum() / watch.Elapsed.TotalSeconds;

        async Task<int> CountAsync(int caller)
        {
            var count = 0;
            for (; watch.Elapsed.TotalSeconds < IntervalSeconds; count++)
                await update(caller);
            return count;
        }
    }
}
