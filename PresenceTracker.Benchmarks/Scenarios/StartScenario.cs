namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Compares the Host's socket with bare WebSockets, right after startup and once it is warm.</summary>
/// <param name="isBrief">Whether to measure only one start of the Host.</param>
internal sealed class StartScenario(bool isBrief) : Scenario
{
    private const int Users = 2_000;
    private const int Starts = 3;
    private const int Seconds = 12;
    private const int WarmUpSeconds = 28;
    private const int WarmPeriods = 5;
    private const int ServerCore = 0;
    private const int ClientCore = 1;

    // As in a deployment, the clients reconnect before their activity resumes.
    private static readonly TimeSpan AfterJoins = TimeSpan.FromSeconds(2);

    public override string Name => "start";

    public override string Title => "Socket cost after startup and when warm";

    public override string Method =>
        $"As soon as a new server is ready, {Users:n0} Phoenix Channels clients join rooms of ten. After {AfterJoins.TotalSeconds:n0} s, "
        + $"they update their metas {UpdateLoad.PerSecond} times per second, and the first {Seconds} s are measured. Each figure is the "
        + $"median of {Starts} starts. The last servers then warm up for another {WarmUpSeconds} s, and are measured for {WarmPeriods} "
        + $"periods of {Seconds} s each, alternating every {UpdateLoad.IntervalSeconds} s. The warm figures are medians of those periods. "
        + "The server has one CPU core, and the clients have another. The standalone server is "
        + "published as in the container image. The baseline is a bare WebSocket server that has also just started, with .NET's default "
        + "JIT and GC settings.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using Server ours = new(() => HubProcess.StartHostAsync(ServerCore));
        if (isBrief)
        {
            var (joins, cost) = await ours.RestartAsync();
            return
            [
                new("until all have joined", " s", joins.TotalSeconds, [], []),
                new("after startup, CPU time per delivered change", " µs", cost.CpuMicroseconds, [], []),
                new("after startup, latency to all members, p99", " ms", cost.Times.Percentile99, [], []),
            ];
        }

        await using Server baseline = new(() => HubProcess.StartUntunedBaselineAsync(ServerCore));
        for (var start = 1; start <= Starts; start++)
        {
            progress($"start {start} of {Starts}");
            await ours.RestartAsync();
            await baseline.RestartAsync();
        }

        progress("warming up");
        await Task.WhenAll(ours.Load.RunAsync(WarmUpSeconds), baseline.Load.RunAsync(WarmUpSeconds));
        progress("measuring the warm servers");
        List<UpdateCost[]> warm = [];
        while (warm.Count < WarmPeriods)
            warm.Add(await UpdateLoad.AlternateAsync(Seconds, ours.Load, baseline.Load));
        return
        [
            Line(
                "until all have joined",
                " s",
                ours.Median(start => start.Joins.TotalSeconds),
                baseline.Median(start => start.Joins.TotalSeconds)
            ),
            Cold("CPU time per delivered change", " µs", cost => cost.CpuMicroseconds, limit: 1.2),
            Cold("latency to all members, p99", " ms", cost => cost.Times.Percentile99, limit: 3),
            Cold("longest latency", " ms", cost => cost.Times.Longest),
            Warm("CPU time per delivered change", " µs", cost => cost.CpuMicroseconds, limit: 1.2),
            Warm("latency to all members, p99", " ms", cost => cost.Times.Percentile99),
            Warm("longest latency", " ms", cost => cost.Times.Longest, limit: 1.5),
        ];

        ScenarioLine Cold(string what, string unit, Func<UpdateCost, double> value, double? limit = null) =>
            Line(
                $"after startup, {what}",
                unit,
                ours.Median(start => value(start.Cost)),
                baseline.Median(start => value(start.Cost)),
                limit
            );

        ScenarioLine Warm(string what, string unit, Func<UpdateCost, double> value, double? limit = null) =>
            Line($"warm, {what}", unit, MedianOf(warm, costs => value(costs[0])), MedianOf(warm, costs => value(costs[1])), limit);
    }

    private static double MedianOf<T>(List<T> samples, Func<T, double> value) => samples.Select(value).Order().ElementAt(samples.Count / 2);

    private static ScenarioLine Line(string what, string unit, double ours, double baseline, double? limit = null) =>
        new(
            what,
            unit,
            ours,
            [new("baseline", baseline)],
            limit is null ? [] : [Target.AtMost("of the baseline", ours / baseline, limit.Value)]
        );

    private sealed record Start(TimeSpan Joins, UpdateCost Cost);

    /// <summary>One kind of server with its clients, and what its starts have cost.</summary>
    private sealed class Server(Func<Task<HubProcess>> startAsync) : IAsyncDisposable
    {
        private readonly List<Start> _starts = [];
        private HubProcess? _process;
        private ClientsProcess? _clients;

        public UpdateLoad Load => new(_clients!, () => _process!.ProcessorTime);

        public double Median(Func<Start, double> value) => MedianOf(_starts, value);

        public async Task<Start> RestartAsync()
        {
            await DisposeAsync();
            _process = await startAsync();
            _clients = await ClientsProcess.StartAsync([_process], firstUser: 0, Users, ClientCore);
            var joins = await _clients.JoinAsync();
            await Task.Delay(AfterJoins);
            _starts.Add(new Start(joins, await Load.RunAsync(Seconds)));
            return _starts[^1];
        }

        public async ValueTask DisposeAsync()
        {
            await (_clients?.DisposeAsync() ?? default);
            await (_process?.DisposeAsync() ?? default);
            (_clients, _process) = (null, null);
        }
    }
}
