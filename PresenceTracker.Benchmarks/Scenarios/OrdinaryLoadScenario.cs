using System.Globalization;
using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>What an update costs a cluster that is far from saturation.</summary>
internal sealed class OrdinaryLoadScenario(bool withPeers) : Scenario
{
    private const int Servers = 3;
    private const int Megabytes = 512;
    private const int Rate = 300;
    private const int WarmUpSeconds = 25;
    private const int Intervals = 3;
    private const int IntervalSeconds = 5;
    private const int StepsPerSecond = 10;

    private static readonly TimeSpan LastValueWaitMax = TimeSpan.FromSeconds(10);

    // Gossip stays at its higher rate for two seconds after the last change.
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(3);
    private static readonly HttpClient Http = new();
    private static readonly Pattern[] Patterns = Enum.GetValues<Pattern>();

    public override string Name => "ordinary";

    public override string Title => "Cost of an ordinary load on three servers";

    public override string Method =>
        $"""
            {Servers} servers have one CPU and {Megabytes} MB each, without dynamic PGO. {UpdatingCrowd.Size} clients in rooms of
            {UpdatingCrowd.RoomSize} send {Rate} meta updates per second in total, either evenly or in {StepsPerSecond} bursts. After a
            warm-up of {WarmUpSeconds} s, the two patterns and an idle period alternate {Intervals} times for {IntervalSeconds} s each.
            The figures are medians. CPU time is that of one server, and allocations are those of one server for each update in the
            cluster. CPU time includes the spinning of idle pool threads, which both applications leave at .NET's default.
            """;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        progress("the tracker");
        var ours = await MeasureTrackerAsync();
        var redis = withPeers ? await MeasureRedisAsync(progress) : null;
        return [.. Patterns.SelectMany(LinesOf)];

        IEnumerable<ScenarioLine> LinesOf(Pattern pattern)
        {
            var cpu = Line("CPU time", " % of a core", cost => cost.ServerPercent);
            if (pattern != Pattern.Idle)
                cpu = cpu.WithRatioTarget(1.8);
            yield return redis is null
                ? cpu
                : cpu with
                {
                    Peers = cpu.Peers.Add(new("Redis itself", Median(redis, cost => cost.StorePercent))),
                };
            if (pattern != Pattern.Idle)
                yield return Line("allocated per update", " KB", cost => cost.Kilobytes);

            double Median(List<Cost> costs, Func<Cost, double> of) =>
                costs.Where(cost => cost.Pattern == pattern).Select(of).Order().ElementAt(Intervals / 2);

            ScenarioLine Line(string what, string unit, Func<Cost, double> of) =>
                new(
                    $"{pattern.ToString().ToLowerInvariant()}, {what}",
                    unit,
                    Median(ours, of),
                    redis is null ? [] : [new("SignalR with Redis", Median(redis, of))],
                    []
                );
        }
    }

    private static Task<HubProcess> StartServerAsync(string[] arguments) => HubProcess.StartOnOneCpuAsync(arguments, Megabytes);

    private static async Task<List<Cost>> MeasureTrackerAsync()
    {
        await using var cluster = await HubCluster.StartTrackerAsync(Servers, StartServerAsync);
        return await MeasureAsync(cluster);
    }

    private static async Task<List<Cost>?> MeasureRedisAsync(Action<string> progress)
    {
        progress("Redis");
        await using var cluster = await HubCluster.StartRedisAsync(Servers, StartServerAsync);
        return cluster is null ? null : await MeasureAsync(cluster);
    }

    private static async Task<List<Cost>> MeasureAsync(HubCluster cluster)
    {
        using var crowd = new UpdatingCrowd(Senders.Metas);
        for (var number = 0; number < UpdatingCrowd.Size; number++)
            await crowd.JoinAsync(number, cluster.Servers[number % Servers]);
        Update(crowd, WarmUpSeconds / 2, Pattern.Bursts);
        Update(crowd, WarmUpSeconds - (WarmUpSeconds / 2), Pattern.Even);

        List<Cost> costs = [];
        while (costs.Count < Patterns.Length * Intervals)
            costs.Add(await MeasureIntervalAsync(crowd, cluster, Patterns[costs.Count % Patterns.Length]));

        return SpinWait.SpinUntil(() => crowd.Stale == 0, LastValueWaitMax)
            ? costs
            : throw new InvalidOperationException($"{crowd.Stale} clients lack the last value of a member.");
    }

    private static async Task<Cost> MeasureIntervalAsync(UpdatingCrowd crowd, HubCluster cluster, Pattern pattern)
    {
        if (pattern == Pattern.Idle)
            await Task.Delay(SettleTime);
        var before = await ReadAsync();
        if (pattern == Pattern.Idle)
            await Task.Delay(TimeSpan.FromSeconds(IntervalSeconds));
        else
            Update(crowd, IntervalSeconds, pattern);
        var after = await ReadAsync();
        return new(
            pattern,
            100 * (after.Server - before.Server) / IntervalSeconds,
            100 * (after.Store - before.Store) / IntervalSeconds,
            (after.Bytes - before.Bytes) / (Rate * IntervalSeconds) / 1_000
        );

        async Task<(double Server, double Store, double Bytes)> ReadAsync()
        {
            var allocated = await Task.WhenAll(
                cluster.Servers.Select(server => Http.GetStringAsync(new Uri(server.Url, PresenceHubProgram.AllocatedPath)))
            );
            return (
                cluster.Servers.Average(server => server.ProcessorTime.TotalSeconds),
                cluster.RedisProcessorTime.TotalSeconds,
                allocated.Average(bytes => double.Parse(bytes, CultureInfo.InvariantCulture))
            );
        }
    }

    // Sleeps, because timers of the thread pool are too coarse for an even rate.
    private static void Update(UpdatingCrowd crowd, int seconds, Pattern pattern)
    {
        var watch = Stopwatch.StartNew();
        for (var sent = 1; sent <= seconds * Rate; sent++)
        {
            crowd.UpdateNext();
            if (
                (pattern == Pattern.Even || sent % (Rate / StepsPerSecond) == 0)
                && TimeSpan.FromSeconds((double)sent / Rate) - watch.Elapsed is { Ticks: > 0 } left
            )
                Thread.Sleep(left);
        }
    }

    private enum Pattern
    {
        Even,
        Bursts,
        Idle,
    }

    private sealed record Cost(Pattern Pattern, double ServerPercent, double StorePercent, double Kilobytes);
}
