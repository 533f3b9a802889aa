namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Any number of <see cref="PresenceHubProgram"/> processes, and their Redis server if they use one.</summary>
internal sealed class HubCluster(Process? redis) : IAsyncDisposable
{
    private readonly List<HubProcess> _servers = [];

    public IReadOnlyList<HubProcess> Servers => _servers;

    public TimeSpan RedisProcessorTime => redis is null ? TimeSpan.Zero : HubProcess.TimeOf(redis);

    /// <param name="start">Starts one server with the given arguments.</param>
    public static Task<HubCluster> StartTrackerAsync(int count, Func<string[], Task<HubProcess>> start) =>
        new HubCluster(redis: null).AddAsync(count, seed => seed is null ? [HubProgram.Ours] : [HubProgram.Ours, seed], start);

    /// <returns>Null if <c>redis-server</c> is not on the PATH.</returns>
    public static async Task<HubCluster?> StartRedisAsync(int count, Func<string[], Task<HubProcess>> start)
    {
        var port = Ports.Free();
        return RedisStore.StartServer(port) is { } server
            ? await new HubCluster(server).AddAsync(count, _ => [HubProgram.Redis, $"{port}"], start)
            : null;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
            await server.DisposeAsync();
        redis?.Kill();
        redis?.Dispose();
    }

    private async Task<HubCluster> AddAsync(int count, Func<string?, string[]> argumentsForSeed, Func<string[], Task<HubProcess>> start)
    {
        try
        {
            while (_servers.Count < count)
                _servers.Add(await start([PresenceHubProgram.Name, .. argumentsForSeed(_servers.FirstOrDefault()?.Node)]));
            return this;
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }
}
