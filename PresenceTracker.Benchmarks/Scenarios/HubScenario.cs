namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Compares the presence hub with what a team would build on SignalR and Redis.</summary>
internal sealed class HubScenario : Scenario
{
    private const int Users = 2_000;
    private const int WarmUpSeconds = 20;
    private const int Seconds = 30;

    public override string Name => "hub";

    public override string Title => "Presence hub compared with SignalR and Redis";

    public override string Method =>
        $"{Users:n0} SignalR clients are in rooms of ten, each split evenly over two servers. "
        + $"They update their metas {UpdateLoad.PerSecond} times "
        + $"per second, for a {WarmUpSeconds} s warm-up and a {Seconds} s measurement, which alternates "
        + $"between the two systems every {UpdateLoad.IntervalSeconds} s. The alternative uses SignalR groups on the Redis "
        + "backplane and a Redis hash per room. It sends the same payloads, needs one pipelined round trip per update, and expires the "
        + "presences of dead servers. Both are minimal ASP.NET Core applications with the same runtime settings. CPU time covers both "
        + "servers and redis-server.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        progress("starting the servers");
        await using var first = await HubProcess.StartPresenceHubAsync(HubProgram.Ours, endpoint: null);
        await using var second = await HubProcess.StartPresenceHubAsync(HubProgram.Ours, first.Node);
        await using var clients = await JoinAsync(first, second);
        var costs = await MeasureBesideRedisAsync(new UpdateLoad(clients, () => first.ProcessorTime + second.ProcessorTime), progress);
        var (ours, redis) = (costs[0], costs.ElementAtOrDefault(1));

        ScenarioLine Line(string what, string unit, Func<UpdateCost, double> value, double? limit = null) =>
            new(
                what,
                unit,
                value(ours),
                redis is null ? [] : [new PeerValue("Redis", value(redis))],
                redis is null || limit is null ? [] : [Bar.AtMost("of Redis", value(ours) / value(redis), limit.Value)]
            );
        return
        [
            Line("CPU time per delivered change", " µs", cost => cost.CpuMicroseconds, limit: 0.6),
            Line("latency to all members, median", " ms", cost => cost.Times.Median),
            Line("latency to all members, p99", " ms", cost => cost.Times.Percentile99, limit: 1),
        ];
    }

    /// <returns>Our cost, followed by that of Redis if <c>redis-server</c> is on the PATH.</returns>
    private static async Task<UpdateCost[]> MeasureBesideRedisAsync(UpdateLoad ours, Action<string> progress)
    {
        var port = Ports.Free();
        using var redis = RedisStore.StartServer(port);
        if (redis is null)
            return await MeasureAsync(progress, ours);

        try
        {
            await using var first = await HubProcess.StartPresenceHubAsync(HubProgram.Redis, $"{port}");
            await using var second = await HubProcess.StartPresenceHubAsync(HubProgram.Redis, $"{port}");
            await using var clients = await JoinAsync(first, second);
            var peer = new UpdateLoad(clients, () => first.ProcessorTime + second.ProcessorTime + HubProcess.TimeOf(redis));
            return await MeasureAsync(progress, ours, peer);
        }
        finally
        {
            redis.Kill();
        }
    }

    private static async Task<UpdateCost[]> MeasureAsync(Action<string> progress, params UpdateLoad[] loads)
    {
        progress("warming up");
        await UpdateLoad.AlternateAsync(WarmUpSeconds, loads);
        progress("measuring");
        return await UpdateLoad.AlternateAsync(Seconds, loads);
    }

    private static async Task<ClientsProcess> JoinAsync(params HubProcess[] servers)
    {
        var clients = await ClientsProcess.StartAsync(ClientProtocol.Hub, servers, firstUser: 0, Users);
        await clients.JoinAsync();
        return clients;
    }
}
