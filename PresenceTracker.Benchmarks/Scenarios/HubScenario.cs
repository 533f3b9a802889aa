using PresenceTracker.Benchmarks.Hubs;
using static PresenceTracker.Benchmarks.Hubs.AlternatingLoad;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Compares the presence hub and the online list with what a team would build on SignalR and Redis.</summary>
internal sealed class HubScenario : Scenario
{
    private const string Redis = "Redis";

    // Cursors nearly saturate two cores, where the median of a few intervals varies by half.
    private const int CursorsIntervals = 10;
    private const int PgoWarmUpIntervals = 8;
    private const int SaturatingRateMin = 3_000;

    public static readonly HubWorkload Cursors = new("cursors", Users: 200, RoomSize: 20, ChangesPerSecond: 1_500);
    private static readonly HubWorkload Curve = new("curve", Users: 1_000, RoomSize: 20, ChangesPerSecond: 1_500);
    private static readonly int[] CurveRates = [100, 500, 1_500, 3_000, 6_000, 9_000];

    // The logins grow the list to 2,000 users by the middle of the measurement.
    private static readonly HubWorkload OnlineList = new("online list", Users: 1_400, RoomSize: null, ChangesPerSecond: 50);
    private static readonly HubWorkload MassLogin = new("mass login", Users: 5_000, RoomSize: null, ChangesPerSecond: 0);
    private static readonly HubWorkload OtherTopics = new("other topics", Users: 100, RoomSize: 10, ChangesPerSecond: 100);

    public override string Name => "hub";

    public override string Title => "Presence hub compared with SignalR and Redis";

    public override string Method =>
        $"""
            SignalR clients are split evenly over two servers with default options.

            | Workload | Load |
            |---|---|
            | {Cursors.Name} | {Describe(Cursors)} |
            | updates/s | {Curve.Users:n0} clients in rooms of {Curve.RoomSize}, with that many updates per second in total |
            | {OnlineList.Name} | `AddPresence<THub>` with 2,000 users on average, and {OnlineList.ChangesPerSecond} logins per second |
            | {MassLogin.Name} | {MassLogin.Users:n0} users connect to `AddPresence<THub>`. Other topics have {Describe(OtherTopics)} |

            The alternative uses the Redis backplane and a Redis hash per list. It sends the same payloads without batching, and needs one
            pipelined round trip per update. Both are minimal ASP.NET Core applications with the same runtime settings. The rooms
            run with dynamic PGO, which is .NET's default.

            The load alternates between the systems every {IntervalSeconds} s, for {MeasuredIntervals} intervals each after a warm-up,
            and {CursorsIntervals} for cursors. The mass login runs once, on new servers and without Redis. CPU time covers both
            servers and redis-server.

            Latency is measured for each change and each client, and the run fails if one is missing. An update that a batch replaces
            counts as delivered when its replacement arrives.
            """;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress) =>
        [.. await MeasureRoomsAsync(progress), .. await MeasureOnlineListAsync(progress), .. await MeasureMassLoginAsync(progress)];

    private static string Describe(HubWorkload rooms) =>
        $"{rooms.Users:n0} clients in rooms of {rooms.RoomSize}, with {rooms.ChangesPerSecond:n0} updates per second in total";

    private static async Task<ScenarioLine[]> MeasureRoomsAsync(Action<string> progress)
    {
        await using var ours = await HubServers.StartTrackerAsync(withOnlineList: false, usesPgo: true);
        await using var redis = await HubServers.StartRedisAsync(usesPgo: true);

        // A high rate comes first, because it completes JIT compilation sooner.
        var cursors = await CompareAsync(Cursors, ours, redis, progress, PgoWarmUpIntervals, CursorsIntervals);
        return
        [
            WithRatioTarget(cursors.Median, 1.2),
            WithRatioTarget(cursors.Percentile99, 2.5),
            WithRatioTarget(cursors.Cpu, 1.1),
            .. await MeasureCurveAsync(ours, redis, progress),
        ];
    }

    private static async Task<List<ScenarioLine>> MeasureCurveAsync(HubServers ours, HubServers? redis, Action<string> progress)
    {
        await using var ourClients = new HubClientsProcess(Curve, ours);
        await using var redisClients = redis is null ? null : new HubClientsProcess(Curve, redis);
        List<(string Name, HubClientsProcess Clients)> systems = [("ours", ourClients)];
        if (redisClients is not null)
            systems.Add((Redis, redisClients));
        await WarmUpAsync([.. systems.Select(system => system.Clients)]);

        List<ScenarioLine> lines = [];
        foreach (var rate in CurveRates)
        {
            var name = $"{rate:n0} updates/s";
            progress(name);
            systems.ForEach(system => system.Clients.ChangesPerSecond = rate);
            var results = await MeasureAsync([.. systems.Select(system => system.Clients)]);
            var point = Comparison.Of(name, results, [.. systems.Skip(1).Select(system => system.Name)]);
            var position = new PlotPoint("Latency by load, with 1,000 clients in rooms of 20", "updates per second", rate);
            lines.Add(point.Median with { Point = position with { Measure = "median" } });
            lines.Add(point.Percentile99 with { Point = position with { Measure = "p99" } });
            if (rate < SaturatingRateMin)
                lines.Add(point.Cpu);
        }

        return lines;
    }

    private static async Task<ScenarioLine[]> MeasureOnlineListAsync(Action<string> progress)
    {
        await using var ours = await HubServers.StartTrackerAsync(withOnlineList: true);
        await using var redis = await HubServers.StartRedisAsync();
        var online = await CompareAsync(OnlineList, ours, redis, progress);
        return [WithRatioTarget(online.Cpu, 0.5), online.Median, online.Percentile99];
    }

    private static async Task<ScenarioLine[]> MeasureMassLoginAsync(Action<string> progress)
    {
        progress(MassLogin.Name);
        await using var servers = await HubServers.StartTrackerAsync(withOnlineList: true);
        await using var users = new HubClientsProcess(MassLogin, servers);
        await using var subscribers = new HubClientsProcess(OtherTopics, servers);
        await WarmUpAsync([subscribers]);

        var connecting = users.ConnectAsync();
        await subscribers.MakeChangesUntilAsync(connecting);
        var otherTopics = await subscribers.TakeReportAsync();
        var dropped = otherTopics.Dropped + (await users.TakeReportAsync()).Dropped;
        return
        [
            new($"{MassLogin.Name}, until every client lists all users", " s", (await connecting).TotalSeconds, [], []),
            new($"{MassLogin.Name}, dropped clients", "", dropped, [], [Target.AtMost("clients", dropped, 0)]),
            new($"{MassLogin.Name}, median latency in other topics", " ms", otherTopics.Median, [], []),
            new($"{MassLogin.Name}, p99 latency in other topics", " ms", otherTopics.Percentile99, [], []),
        ];
    }

    private static async Task<Comparison> CompareAsync(
        HubWorkload workload,
        HubServers ours,
        HubServers? redis,
        Action<string> progress,
        int warmUpIntervals = WarmUpIntervals,
        int intervals = MeasuredIntervals
    )
    {
        progress(workload.Name);
        await using var ourClients = new HubClientsProcess(workload, ours);
        await using var redisClients = redis is null ? null : new HubClientsProcess(workload, redis);
        HubClientsProcess[] systems = redisClients is null ? [ourClients] : [ourClients, redisClients];
        await WarmUpAsync(systems, warmUpIntervals);
        return Comparison.Of(workload.Name, await MeasureAsync(systems, intervals), [Redis]);
    }

    private static ScenarioLine WithRatioTarget(ScenarioLine line, double limit) =>
        line with
        {
            Targets = [.. line.Peers.Select(peer => Target.AtMost($"of {peer.Name}", line.Ours / peer.Value, limit))],
        };

    private sealed record Comparison(ScenarioLine Cpu, ScenarioLine Median, ScenarioLine Percentile99)
    {
        /// <param name="results">Ours, and then those of the peers that ran.</param>
        public static Comparison Of(string load, LoadResult[] results, string[] peers)
        {
            return new(
                Line("CPU time per delivered change", " µs", result => result.MicrosecondsPerDelivery),
                Line("median latency", " ms", result => result.Report.Median),
                Line("p99 latency", " ms", result => result.Report.Percentile99)
            );

            ScenarioLine Line(string measure, string unit, Func<LoadResult, double> value) =>
                new(
                    $"{load}, {measure}",
                    unit,
                    value(results[0]),
                    [.. peers.Zip(results[1..], (name, peer) => new PeerValue(name, value(peer)))],
                    []
                );
        }
    }
}
