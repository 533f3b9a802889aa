using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <param name="millicores">The CPU limit of each server, in thousandths of a CPU.</param>
/// <param name="peakRate">Updates per second.</param>
/// <param name="runs">Each has new servers, because unfinished JIT compilation is part of the result.</param>
internal sealed class SmallScenario(
    int serverCount,
    int millicores,
    int peakRate,
    bool isPrecompiled,
    SmallScenario.Run[] runs,
    bool withPeers
) : Scenario
{
    public const int MillicoresDefault = 250;
    public const int PeakRateDefault = 3_000;

    private const string QuietRoom = "quiet";
    private const int QuietMembers = 12;
    private const int JoinSeconds = 30;
    private const int PeakSeconds = 60;
    private const int ColdSeconds = 40;
    private const int WarmSeconds = 160;
    private const int Megabytes = 512;
    private const int NormalRate = 50;
    private const int StepsPerSecond = 10;

    // Not a multiple of a step, so that the samples fall at all times between two steps.
    private static readonly TimeSpan AgeInterval = TimeSpan.FromMilliseconds(730);
    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(PeakSeconds) };

    private string? _precompiled;

    public override string Name => "small";

    public override string Title => "Overload of small containers";

    public override string Method =>
        $"""
            {serverCount} servers have {Cpus} CPUs and {Megabytes} MB each, and {Settings}. Signals imitate the CPU limit, so this runs
            only on Linux. Redis itself has no limit. {UpdatingCrowd.Size} clients join rooms of {UpdatingCrowd.RoomSize} within
            {JoinSeconds} s. They send {NormalRate} updates per second for {ColdSeconds} s (cold) or {WarmSeconds} s (warm), and then
            {peakRate:n0} for a minute. A cold server is still compiling when that peak begins. A quiet room of
            {QuietMembers} changes twice per second meanwhile. Times are medians during that peak. A stale client lacks a last
            value 10 s later. Each column is one run. The figures in parentheses are those of SignalR with presence in Redis.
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
        List<ScenarioLine> lines = [];
        foreach (var run in runs)
        {
            var ofRun = await CompareAsync(run, progress);
            Array.ForEach(ofRun, line => progress(LineText.Of(line)));
            lines.AddRange(ofRun);
        }

        return lines;
    }

    public override string TableOf(IReadOnlyList<ScenarioLine> lines) => ResultTableText.ByRun(lines);

    private static string Describe(Senders senders) =>
        senders switch
        {
            Senders.Metas => "metas",
            Senders.AwaitedMetas => "awaited metas",
            Senders.Messages => "messages",
            _ => "awaited messages",
        };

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
        Task request = Http.GetStringAsync(new Uri(server.Url, PresenceHubProgram.PagePath));
        await request.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A failed request counts as a timeout, so that it cannot improve the median.
        return (request.IsCompletedSuccessfully ? watch.Elapsed : Http.Timeout).TotalMilliseconds;
    }

    private async Task<ScenarioLine[]> CompareAsync(Run run, Action<string> progress)
    {
        progress($"{run.Name}, the tracker");
        var ours = await MeasureTrackerAsync(run);
        foreach (var error in ours.Disconnects.Distinct())
            progress($"an observer was disconnected: {error}");
        var redis = withPeers ? await MeasureRedisAsync(run, progress) : null;
        var ratioMax =
            run.IsWarm ? 1.5
            : isPrecompiled ? 0.7
            : 4;
        return
        [
            Failures("dropped observers", result => result.Disconnects.Length),
            Failures("shown offline", result => result.Offline),
            Failures("stale clients", result => result.Stale),
            Line("quiet room", " ms", result => result.QuietMs).WithRatioTarget(ratioMax),
            Line("ordinary page", " ms", result => result.PageMs).WithRatioTarget(ratioMax),
            Line("busy room", " ms", result => result.BusyMs),
            Line("age of displayed values", " ms", result => result.AgeMs),
            Line("values delivered", " %", result => result.BusyPercent),
        ];

        ScenarioLine Line(string what, string unit, Func<Result, double> of) =>
            new($"{run.Name}, {what}", unit, of(ours), redis is null ? [] : [new("Redis", of(redis))], []);

        ScenarioLine Failures(string what, Func<Result, double> of) =>
            Line(what, "", of) with
            {
                Targets = [Target.AtMost("clients", of(ours), 0)],
            };
    }

    private Task<HubProcess> StartServerAsync(string[] arguments) => HubProcess.StartSmallAsync(arguments, Cpus, Megabytes, _precompiled);

    private async Task<Result> MeasureTrackerAsync(Run run)
    {
        await using var cluster = await HubCluster.StartTrackerAsync(serverCount, StartServerAsync);
        return await RunClientsAsync(run, cluster.Servers);
    }

    private async Task<Result?> MeasureRedisAsync(Run run, Action<string> progress)
    {
        progress($"{run.Name}, Redis");
        await using var cluster = await HubCluster.StartRedisAsync(serverCount, StartServerAsync);
        return cluster is null ? null : await RunClientsAsync(run, cluster.Servers);
    }

    private async Task<Result> RunClientsAsync(Run run, IReadOnlyList<HubProcess> servers)
    {
        using var crowd = new UpdatingCrowd(run.Senders);
        await using var quiet = new RoomObservers(listens: false);
        await using var busy = new RoomObservers(crowd.SendsMessages);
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
        await UpdateAsync(run.IsWarm ? WarmSeconds : ColdSeconds, NormalRate);
        quiet.Latencies.Clear();
        busy.Latencies.Clear();
        var ages = new LatencyHistogram();
        var peak = UpdateAsync(PeakSeconds, peakRate);
        while (await Task.WhenAny(peak, Task.Delay(AgeInterval)) != peak)
            crowd.SampleAges(ages);
        var pages = await peak;
        await Task.Delay(TimeSpan.FromSeconds(10));
        var (stale, arrived) = (crowd.Stale, busy.Latencies.ToArray());
        return new(
            [.. quiet.Disconnects, .. busy.Disconnects],
            quiet.ShownOffline + busy.ShownOffline,
            stale,
            Median(quiet.Latencies.ToArray()),
            Median(await Task.WhenAll(pages)),
            Median(arrived),
            ages.Quantile(0.5),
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

    internal sealed record Run(Senders Senders, Warmup Warmup)
    {
        public bool IsWarm => Warmup == Warmup.Warm;

        public string Name => $"{(IsWarm ? "warm" : "cold")}, {Describe(Senders)}";
    }

    private sealed record Result(
        string[] Disconnects,
        int Offline,
        int Stale,
        double QuietMs,
        double PageMs,
        double BusyMs,
        double AgeMs,
        double BusyPercent
    );
}
