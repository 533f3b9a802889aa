namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Keeps Hosts under load with as many connections as fit into 20,000 file descriptors per process.</summary>
/// <param name="isOverload">Whether to run three Hosts instead of one. With their clients, they saturate a small machine.</param>
/// <param name="perHost">A multiple of ten, up to <see cref="PerHostMax"/>.</param>
/// <param name="seconds">How long the load lasts.</param>
internal sealed class ConnectionsScenario(bool isOverload, int perHost, int seconds) : Scenario
{
    public const int PerHostDefault = 18_000;

    /// <summary>A user's number has five digits.</summary>
    public const int PerHostMax = 33_000;

    public const int SecondsDefault = 300;

    private const int WarmUpSeconds = 15;

    // Only the memory of the baseline is used. A longer run could only raise it.
    private const int BaselineSecondsMax = 30;

    public override string Name => isOverload ? "connections-overload" : "connections";

    public override string Title => isOverload ? "Many connections on an overloaded machine" : "Sustained load on many connections";

    public override string Method =>
        isOverload
            ? "As `connections`, but three standalone servers share the rooms and the updates. "
                + "With their clients, they saturate both cores, so this tests whether users "
                + "stay online under overload. Memory is that of the largest server, and includes the presences of the other two."
            : "One standalone server serves Phoenix Channels clients in rooms of ten. They send a heartbeat every 30 s, and 1,000 "
                + $"updates per second in total, starting with a {WarmUpSeconds} s warm-up. The run fails if a connection is dropped or a "
                + "member misses an update. Memory is the growth of the server process. The baseline is a bare WebSocket server with the "
                + $"load of one server, measured for up to {BaselineSecondsMax} s.";

    // Per Host, which makes 1,000 in the cluster.
    private int PerSecond => isOverload ? 334 : 1_000;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        progress(isOverload ? "three Hosts" : "one Host");
        var ours = await MeasureHostsAsync();
        progress("baseline");
        await using var server = await HubProcess.StartBaselineAsync();
        var baseline = await MeasureAsync(Math.Min(seconds, BaselineSecondsMax), server);
        return
        [
            new("connections per server", "", perHost, [], []),
            new("duration", " s", seconds, [], []),
            new(
                "memory per connection",
                " KB",
                ours.Kilobytes,
                [new("baseline", baseline.Kilobytes)],
                [Target.AtMost("of the baseline", ours.Kilobytes / baseline.Kilobytes, 1.2)]
            ),
            new("until all have joined", " s", ours.Joins.TotalSeconds, [], []),
            new("updates delivered to all members", "/s", ours.PerSecond, [], []),
            new("users missing from a list", "", ours.Gone, [], [Target.AtMost("times", ours.Gone, 0)]),
            new("latency to all members, median", " ms", ours.Times.Median, [], []),
            new("latency to all members, p99", " ms", ours.Times.Percentile99, [], []),
            new("longest latency", " ms", ours.Times.Longest, [], []),
            new("CPU use per server", " cores", ours.Cores, [], []),
        ];
    }

    private async Task<Figures> MeasureHostsAsync()
    {
        await using var first = await HubProcess.StartHostAsync();
        if (!isOverload)
            return await MeasureAsync(seconds, first);

        await using var second = await HubProcess.StartHostAsync(first.Node);
        await using var third = await HubProcess.StartHostAsync(first.Node);
        return await MeasureAsync(seconds, first, second, third);
    }

    private async Task<Figures> MeasureAsync(int loadSeconds, params HubProcess[] servers)
    {
        long[] emptyBytes = [.. servers.Select(server => server.MemoryBytes)];
        double CpuSeconds() => servers.Average(server => server.ProcessorTime.TotalSeconds);

        // One client process per server, because a process has only 20,000 file descriptors.
        List<ClientsProcess> processes = [];
        try
        {
            while (processes.Count < servers.Length)
            {
                processes.Add(await ClientsProcess.StartAsync(servers, processes.Count * perHost, perHost));
            }

            var joins = await Task.WhenAll(processes.Select(clients => clients.JoinAsync()));
            await Task.WhenAll(processes.Select(clients => clients.UpdateAsync(PerSecond, WarmUpSeconds)));
            var (began, cpuBefore) = (Stopwatch.GetTimestamp(), CpuSeconds());
            var times = await Task.WhenAll(processes.Select(clients => clients.UpdateAsync(PerSecond, loadSeconds)));
            var elapsed = Stopwatch.GetElapsedTime(began).TotalSeconds;
            var all = new Times(times.SelectMany(part => part.All));
            return new Figures(
                joins.Max(),
                servers.Zip(emptyBytes, (server, empty) => server.MemoryBytes - empty).Max() / 1e3 / perHost,
                (CpuSeconds() - cpuBefore) / elapsed,
                all.All.Count / elapsed,
                (await Task.WhenAll(processes.Select(clients => clients.GoneAsync()))).Sum(),
                all
            );
        }
        finally
        {
            foreach (var clients in processes)
            {
                await clients.DisposeAsync();
            }
        }
    }

    private sealed record Figures(TimeSpan Joins, double Kilobytes, double Cores, double PerSecond, long Gone, Times Times);
}
