namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Compares the cost of sending changes to clients with that of bare WebSockets.</summary>
internal sealed class RoomsScenario : Scenario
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
            .. await CompareAsync(
                "200 rooms of 10",
                users: 2_000,
                roomSize: 10,
                perSecond: 500,
                progress,
                (ours, floor) => [Bar.AtMost("of the baseline", ours.Processor / floor.Processor, 1.2)],
                _ => []
            ),
            .. await CompareAsync(
                "a room of 500",
                users: 500,
                roomSize: 500,
                perSecond: 100,
                progress,
                (ours, floor) => [Bar.AtMost("of the baseline", ours.Processor / floor.Processor, 1)],
                ours => [Bar.AtMost("ms", ours.Times.Median, 30)]
            ),
        ];

    private static async Task<IEnumerable<ScenarioLine>> CompareAsync(
        string rooms,
        int users,
        int roomSize,
        int perSecond,
        Action<string> progress,
        Func<Figures, Figures, Bar[]> costs,
        Func<Figures, Bar[]> delays
    )
    {
        async Task<Figures> MeasureAsync(string name, Func<Task<HubProcess>> startAsync)
        {
            progress($"{rooms}, {name}");
            await using var server = await startAsync();
            using var clients = new EdgeClients(server.Url, users, roomSize);
            await clients.JoinAsync();
            await clients.UpdateAsync(perSecond, WarmUp);
            var (processor, bytes) = (server.ProcessorTime, clients.Bytes);
            var times = await clients.UpdateAsync(perSecond, Duration);
            var seen = perSecond * Duration.TotalSeconds * roomSize;
            return new Figures((server.ProcessorTime - processor).TotalMicroseconds / seen, (clients.Bytes - bytes) / seen, times);
        }

        var ours = await MeasureAsync("the Host", HubProcess.StartHostAsync);
        var floor = await MeasureAsync("baseline", HubProcess.StartFloorAsync);
        return
        [
            new(
                $"{rooms}, CPU time per delivered change",
                " µs",
                ours.Processor,
                [new("baseline", floor.Processor)],
                [.. costs(ours, floor)]
            ),
            new(
                $"{rooms}, latency to all members, median",
                " ms",
                ours.Times.Median,
                [new("baseline", floor.Times.Median)],
                [.. delays(ours)]
            ),
            new($"{rooms}, latency to all members, p99", " ms", ours.Times.Percentile99, [new("baseline", floor.Times.Percentile99)], []),
            new($"{rooms}, bytes per delivered change", " B", ours.Bytes, [new("baseline", floor.Bytes)], []),
        ];
    }

    /// <summary>CPU time and bytes are per change delivered to one client.</summary>
    private sealed record Figures(double Processor, double Bytes, Times Times);
}
