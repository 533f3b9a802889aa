using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <param name="millicores">The CPU limit of each server, in thousandths of a CPU.</param>
/// <param name="peakRate">Updates per second.</param>
internal sealed class SmallScenario(int serverCount, int millicores, int peakRate, bool isPrecompiled, bool withPeers) : Scenario
{
    public const int MillicoresDefault = 250;
    public const int PeakRateDefault = 3_000;

    private const string QuietRoom = "quiet";
    private const int QuietMembers = 12;
    private const int JoinSeconds = 30;
    private const int PeakSeconds = 60;
    private const int Megabytes = 512;
    private const int NormalRate = 50;
    private const int StepsPerSecond = 10;

    private static readonly HttpClient Http = new();

    private string? _precompiled;

    public override string Name => "small";

    public override string Title => "Overload of small containers";

    public override string Method =>
        $"""
            {serverCount} servers have {Cpus} CPUs and {Megabytes} MB each, and {Settings}. Signals imitate the CPU limit, so this runs
            only on Linux. Redis itself has no limit. {UpdatingCrowd.Size} clients join rooms of {UpdatingCrowd.RoomSize} within
            {JoinSeconds} s. They send {NormalRate} updates per second for 40 s, and then {peakRate:n0} for a minute. A quiet room of
            {QuietMembers} changes twice per second meanwhile.
            """;

    private double Cpus => millicores / 1e3;

    private string Settings => isPrecompiled ? "are precompiled" : ".NET's default settings";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        if (!OperatingSystem.IsLinux())
        {
            progress("needs Linux");
            return [];
        }

        _precompiled = isPrecompiled ? await PublishedPrograms.BenchmarksAsync() : null;
        progress("the tracker");
        var ours = await MeasureAsync(seed => seed is null ? [HubProgram.Ours] : [HubProgram.Ours, seed]);
        var redis = withPeers ? await MeasureRedisAsync(progress) : null;
        return
        [
            Count("Connected users who were shown offline", result => result.Offline),
            Count("Clients without everyone's last meta, 10 s after the peak", result => result.Stale),
            Latency("Median latency of the quiet room in the peak", result => result.QuietMs),
            Latency("Median latency of an ordinary page in the peak", result => result.PageMs),
            Latency("Median latency of the busy metas that arrive", result => result.BusyMs) with
            {
                Targets = [],
            },
            Count("Share of the busy metas that arrive", result => result.BusyPercent) with
            {
                Unit = " %",
                Targets = [],
            },
        ];

        ScenarioLine Count(string what, Func<Result, double> of) =>
            new(what, "", of(ours), redis is null ? [] : [new("Redis", of(redis))], [Target.AtMost("clients", of(ours), 0)]);

        ScenarioLine Latency(string what, Func<Result, double> of) =>
            Count(what, of) with
            {
                Unit = " ms",
                Targets = redis is null ? [] : [Target.AtMost("of Redis", of(ours) / of(redis), isPrecompiled ? 0.7 : 4)],
            };
    }

    private static double Median(double[] values) => values.Order().ElementAt(values.Length / 2);

    // Keeps the pace whatever the servers do, and then waits for all steps.
    private static async Task RepeatAsync(int seconds, Func<int, Task> step)
    {
        var (watch, steps) = (Stopwatch.StartNew(), new List<Task>());
        while (steps.Count < seconds * StepsPerSecond)
        {
            steps.Add(step(steps.Count));
            await Task.Delay(TimeSpan.FromSeconds(Math.Max(0, ((double)steps.Count / StepsPerSecond) - watch.Elapsed.TotalSeconds)));
        }

        await Task.WhenAll(steps);
    }

    private static async Task<double> TimePageAsync(HubProcess server)
    {
        var watch = Stopwatch.StartNew();
        await Http.GetStringAsync(new Uri(server.Url, PresenceHubProgram.PagePath));
        return watch.Elapsed.TotalMilliseconds;
    }

    private async Task<Result?> MeasureRedisAsync(Action<string> progress)
    {
        var port = Ports.Free();
        using var redis = RedisStore.StartServer(port);
        try
        {
            progress("Redis");
            return redis is null ? null : await MeasureAsync(_ => [HubProgram.Redis, $"{port}"]);
        }
        finally
        {
            redis?.Kill();
        }
    }

    private async Task<Result> MeasureAsync(Func<string?, string[]> argumentsForSeed)
    {
        List<HubProcess> servers = [];
        try
        {
            while (servers.Count < serverCount)
            {
                string[] arguments = [PresenceHubProgram.Name, .. argumentsForSeed(servers.FirstOrDefault()?.Node)];
                servers.Add(await HubProcess.StartSmallAsync(arguments, Cpus, Megabytes, _precompiled));
            }

            return await RunClientsAsync(servers);
        }
        finally
        {
            foreach (var server in servers)
                await server.DisposeAsync();
        }
    }

    private async Task<Result> RunClientsAsync(List<HubProcess> servers)
    {
        using var crowd = new UpdatingCrowd();
        await using var quiet = new RoomObservers();
        await using var busy = new RoomObservers();
        await Task.WhenAll(Enumerable.Range(0, QuietMembers).Select(number => quiet.AddAsync(servers[number % serverCount], QuietRoom)));
        await Task.WhenAll(
            servers.Select((server, index) => busy.AddAsync(server, UpdatingCrowd.Rooms.Where((_, room) => room % serverCount == index)))
        );

        const int JoinsPerStep = UpdatingCrowd.Size / JoinSeconds / StepsPerSecond;
        await RepeatAsync(JoinSeconds, step =>
            Task.WhenAll(
                Enumerable.Range(step * JoinsPerStep, JoinsPerStep).Select(number => crowd.JoinAsync(number, servers[number % serverCount]))
            )
        );
        await UpdateAsync(seconds: 40, NormalRate);
        quiet.Latencies.Clear();
        busy.Latencies.Clear();
        var pages = await UpdateAsync(PeakSeconds, peakRate);
        await Task.Delay(TimeSpan.FromSeconds(10));
        var (stale, arrived) = (crowd.Stale, busy.Latencies.ToArray());
        return new(
            quiet.ShownOffline + busy.ShownOffline,
            stale,
            Median(quiet.Latencies.ToArray()),
            Median(await Task.WhenAll(pages)),
            Median(arrived),
            100.0 * arrived.Length / PeakSeconds / peakRate
        );

        async Task<List<Task<double>>> UpdateAsync(int seconds, int rate)
        {
            List<Task<double>> requests = [];
            await RepeatAsync(seconds, step =>
            {
                for (var update = 0; update < rate / StepsPerSecond; update++)
                    crowd.UpdateNext();
                if (step % (StepsPerSecond / 2) != 0)
                    return Task.CompletedTask;

                requests.Add(TimePageAsync(servers[requests.Count % serverCount]));
                return quiet.UpdateNextAsync(QuietRoom);
            });
            return requests;
        }
    }

    private sealed record Result(int Offline, int Stale, double QuietMs, double PageMs, double BusyMs, double BusyPercent);
}
