namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Compares the cost of sending changes to clients with that of bare WebSockets.</summary>
internal sealed class FanOutScenario : Scenario
{
    // Long enough for JIT compilation to finish on both servers.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(5);

    public override string Name => "fan-out";

    public override string Title => "Fan-out to WebSocket clients";

    public override string Method =>
        "Phoenix Channels clients update their metas: 500 times per second across 200 rooms of ten, and then 100 times per second in "
        + $"one room of 500. Each server has a {WarmUp.TotalSeconds:n0} s JIT warm-up and is measured for {Duration.TotalSeconds:n0} s. "
        + "The baseline is a bare WebSocket server that sends every change to every member. CPU time is the server's total, divided by "
        + "the number of changes delivered to clients.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress) =>
        [
            .. await CompareAsync("200 rooms of 10", users: 2_000, roomSize: 10, perSecond: 500, progress, cpuRatioMax: 1.2),
            .. await CompareAsync("a room of 500", users: 500, roomSize: 500, perSecond: 100, progress, cpuRatioMax: 1),
        ];

    private static async Task<IEnumerable<ScenarioLine>> CompareAsync(
        string rooms,
        int users,
        int roomSize,
        int perSecond,
        Action<string> progress,
        double cpuRatioMax
    )
    {
        async Task<Figures> MeasureAsync(string name, Func<Task<HubProcess>> startAsync)
        {
            progress($"{rooms}, {name}");
            await using var server = await startAsync();
            using var clients = new EdgeClients(server.Url, users, roomSize);
            await clients.JoinAsync();
            await clients.UpdateAsync(perSecond, WarmUp);
            var (cpuTime, bytes) = (server.ProcessorTime, clients.Bytes);
            var times = await clients.UpdateAsync(perSecond, Duration);
            var deliveries = perSecond * Duration.TotalSeconds * roomSize;
            return new Figures(
                (server.ProcessorTime - cpuTime).TotalMicroseconds / deliveries,
                (clients.Bytes - bytes) / deliveries,
                times
            );
        }

        var ours = await MeasureAsync("the Host", HubProcess.StartHostAsync);
        var baseline = await MeasureAsync("baseline", HubProcess.StartBaselineAsync);
        return
        [
            new(
                $"{rooms}, CPU time per delivered change",
                " µs",
                ours.CpuMicroseconds,
                [new("baseline", baseline.CpuMicroseconds)],
                [Target.AtMost("of the baseline", ours.CpuMicroseconds / baseline.CpuMicroseconds, cpuRatioMax)]
            ),
            new($"{rooms}, latency to all members, median", " ms", ours.Times.Median, [new("baseline", baseline.Times.Median)], []),
            new(
                $"{rooms}, latency to all members, p99",
                " ms",
                ours.Times.Percentile99,
                [new("baseline", baseline.Times.Percentile99)],
                []
            ),
            new($"{rooms}, bytes per delivered change", " B", ours.Bytes, [new("baseline", baseline.Bytes)], []),
        ];
    }

    /// <summary>CPU time and bytes are per change delivered to one client.</summary>
    private sealed record Figures(double CpuMicroseconds, double Bytes, Times Times);
}
