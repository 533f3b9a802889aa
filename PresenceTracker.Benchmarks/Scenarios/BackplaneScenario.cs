namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Compares the cost of a hub message between servers with that of the Redis backplane.</summary>
internal sealed class BackplaneScenario : Scenario
{
    private const int PerSecond = 500;
    private const int Rounds = 5;
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan SaturationTime = TimeSpan.FromSeconds(2.5);

    public override string Name => "backplane";

    public override string Title => "SignalR backplane compared with Redis";

    public override string Method =>
        $"{GroupClients.Count} SignalR clients are in {GroupClients.Groups} groups, each split evenly over two servers. They receive "
        + $"{PerSecond} messages of 100 characters per second for {Duration.TotalSeconds:n0} s, after a JIT warm-up. CPU time is per "
        + "message, and covers the servers and redis-server. For throughput, one member of each group sends messages back to back. The "
        + $"result is the median of {Rounds} runs, each with new servers.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        List<Figures> ours = [],
            theirs = [];
        for (var round = 1; round <= Rounds; round++)
        {
            progress($"ours, {round} of {Rounds}");
            var first = await HubProcess.StartAsync(HubProgram.Ours);
            ours.Add(await MeasureAsync(() => TimeSpan.Zero, first, await HubProcess.StartAsync(HubProgram.Ours, first.Node)));
            var port = Ports.Free();
            using var redis = RedisStore.StartServer(port);
            if (redis is null)
                continue;

            progress($"Redis, {round} of {Rounds}");
            var redisPort = $"{port}";
            theirs.Add(
                await MeasureAsync(
                    () => HubProcess.TimeOf(redis),
                    await HubProcess.StartAsync(HubProgram.Redis, redisPort),
                    await HubProcess.StartAsync(HubProgram.Redis, redisPort)
                )
            );
            redis.Kill();
        }

        return Lines(Median(ours), theirs.Count == 0 ? null : Median(theirs));
    }

    // Takes the median of each value separately.
    private static Figures Median(List<Figures> rounds)
    {
        double Of(Func<Figures, double> value) => rounds.Select(value).Order().ElementAt(rounds.Count / 2);
        return new Figures(
            Of(round => round.CpuMicroseconds),
            Of(round => round.Median),
            Of(round => round.Percentile99),
            Of(round => round.PerSecond)
        );
    }

    private static IReadOnlyList<ScenarioLine> Lines(Figures ours, Figures? redis)
    {
        PeerValue[] RedisValue(Func<Figures, double> value) => redis is null ? [] : [new PeerValue("Redis", value(redis))];
        Target[] target = redis is null ? [] : [Target.AtMost("of Redis", ours.CpuMicroseconds / redis.CpuMicroseconds, 1)];
        return
        [
            new("CPU time per message", " µs", ours.CpuMicroseconds, [.. RedisValue(figures => figures.CpuMicroseconds)], [.. target]),
            new("client-to-client latency, median", " ms", ours.Median, [.. RedisValue(figures => figures.Median)], []),
            new("client-to-client latency, p99", " ms", ours.Percentile99, [.. RedisValue(figures => figures.Percentile99)], []),
            new("maximum throughput", "/s", ours.PerSecond, [.. RedisValue(figures => figures.PerSecond)], []),
        ];
    }

    private static async Task<Figures> MeasureAsync(Func<TimeSpan> brokerCpuTime, params HubProcess[] servers)
    {
        await using var clients = await GroupClients.ConnectAsync([.. servers.Select(server => server.Url)]);
        TimeSpan CpuTime() => servers.Aggregate(brokerCpuTime(), (sum, server) => sum + server.ProcessorTime);
        await clients.SaturateAsync(WarmUp);
        await clients.SendAtRateAsync(PerSecond, WarmUp);
        var before = CpuTime();
        var times = await clients.SendAtRateAsync(PerSecond, Duration);
        var cpuMicroseconds = (CpuTime() - before).TotalMicroseconds / (PerSecond * Duration.TotalSeconds);
        var perSecond = await clients.SaturateAsync(SaturationTime);
        foreach (var server in servers)
        {
            await server.DisposeAsync();
        }

        return new Figures(cpuMicroseconds, times.Median, times.Percentile99, perSecond);
    }

    /// <param name="CpuMicroseconds">The CPU time per message.</param>
    private sealed record Figures(double CpuMicroseconds, double Median, double Percentile99, double PerSecond);
}
