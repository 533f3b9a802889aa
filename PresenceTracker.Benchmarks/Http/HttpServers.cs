namespace PresenceTracker.Benchmarks.Http;

/// <summary>The processes of one system in the HTTP benchmarks. It owns them.</summary>
internal sealed class HttpServers(string name) : IAsyncDisposable
{
    private static readonly TimeSpan SampleTime = TimeSpan.FromMilliseconds(100);

    private readonly List<HubProcess> _servers = [];
    private Process? _redis;

    public string Name => name;

    public IReadOnlyList<HubProcess> All => _servers;

    private TimeSpan CpuTime =>
        _servers.Aggregate(_redis is null ? TimeSpan.Zero : HubProcess.TimeOf(_redis), (sum, server) => sum + server.ProcessorTime);

    /// <param name="stores">The folder for the servers' stores; null for no store.</param>
    public async Task StartHostsAsync(string host, int count, string? apiKey, DirectoryInfo? stores = null)
    {
        while (_servers.Count < count)
        {
            string[] seeds = _servers is [var first, ..] ? ["--seeds", first.Node] : [];
            string[] key = apiKey is null ? [] : ["--api-key", apiKey];
            string[] store = stores is null ? [] : ["--store", Path.Combine(stores.FullName, $"{_servers.Count}.db")];
            _servers.Add(await HubProcess.StartHostWithShortWarmUpAsync(host, [.. seeds, .. key, .. store]));
        }

        using var http = new HttpClient();
        foreach (var server in _servers)
        {
            while (!(await http.GetAsync(new Uri(server.Url, "/health/ready"))).IsSuccessStatusCode)
                await Task.Delay(SampleTime);
        }
    }

    /// <summary>Starts nothing if redis-server is not installed.</summary>
    public async Task StartRedisApisAsync(int count)
    {
        var port = Ports.Free();
        _redis = RedisStore.StartServer(port);
        while (_redis is not null && _servers.Count < count)
            _servers.Add(await HubProcess.StartWithShortWarmUpAsync([RedisApiProgram.Name, $"{port}"], limitsGen0: true));
    }

    /// <summary>Waits for replication, because its cost belongs to the requests that caused it.</summary>
    /// <returns>The CPU time of all processes since their start.</returns>
    public async Task<TimeSpan> CpuTimeWhenIdleAsync()
    {
        var (began, after) = (Stopwatch.GetTimestamp(), CpuTime);
        TimeSpan before;
        do
        {
            await Task.Delay(SampleTime);
            (before, after) = (after, CpuTime);
        } while (after - before > SampleTime / 4 && Stopwatch.GetElapsedTime(began) < TimeSpan.FromSeconds(20));

        return after;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
            await server.DisposeAsync();
        _redis?.Kill();
        _redis?.Dispose();
    }
}
