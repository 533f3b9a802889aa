namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Compares the cost of a hub message between servers with that of the Redis backplane.</summary>
internal sealed class CrossingScenario : Scenario
{
    private const int PerSecond = 500;
    private const int Rounds = 5;
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan Rush = TimeSpan.FromSeconds(2.5);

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
            var at = $"{port}";
            theirs.Add(
                await MeasureAsync(
                    () => HubProcess.TimeOf(redis),
                    await HubProcess.StartAsync(HubProgram.Redis, at),
                    await HubProcess.StartAsync(HubProgram.Redis, at)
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
            Of(round => round.Processor),
            Of(round => round.Median),
            Of(round => round.Percentile99),
            Of(round => round.PerSecond)
        );
    }

    private static IReadOnlyList<ScenarioLine> Lines(Figures ours, Figures? redis)
    {
        PeerValue[] Beside(Func<Figures, double> value) => redis is null ? [] : [new PeerValue("Redis", value(redis))];
        Bar[] target = redis is null ? [] : [Bar.AtMost("of Redis", ours.Processor / redis.Processor, 1)];
        return
        [
            new("CPU time per message", " µs", ours.Processor, [.. Beside(figures => figures.Processor)], [.. target]),
            new("client-to-client latency, median", " ms", ours.Median, [.. Beside(figures => figures.Median)], []),
            new("client-to-client latency, p99", " ms", ours.Percentile99, [.. Beside(figures => figures.Percentile99)], []),
            new("maximum throughput", "/s", ours.PerSecond, [.. Beside(figures => figures.PerSecond)], []),
        ];
    }

    private static async Task<Figures> MeasureAsync(Func<TimeSpan> broker, params HubProcess[] servers)
    {
        await using var clients = await GroupClients.ConnectAsync([.. servers.Select(server => server.Url)]);
        TimeSpan Spent() => servers.Aggregate(broker(), (sum, server) => sum + server.ProcessorTime);
        await clients.RushAsync(WarmUp);
        await clients.SayAsync(PerSecond, WarmUp);
        var before = Spent();
        var times = await clients.SayAsync(PerSecond, Duration);
        var processor = (Spent() - before).TotalMicroseconds / (PerSecond * Duration.TotalSeconds);
        var perSecond = await clients.RushAsync(Rush);
        foreach (var server in servers)
        {
            await server.DisposeAsync();
        }

        return new Figures(processor, times.Median, times.Percentile99, perSecond);
    }

    /// <param name="Processor">The CPU time per message.</param>
    private sealed record Figures(double Processor, double Median, double Percentile99, double PerSecond);
}
