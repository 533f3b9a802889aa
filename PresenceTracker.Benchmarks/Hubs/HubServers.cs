namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Two <see cref="PresenceHubProgram"/> processes, and their Redis server if they use one.</summary>
internal sealed class HubServers(HubProcess first, HubProcess second, Process? redis) : IAsyncDisposable
{
    public IEnumerable<int> HttpPorts => [first.Url.Port, second.Url.Port];

    public TimeSpan ProcessorTime =>
        first.ProcessorTime + second.ProcessorTime + (redis is null ? TimeSpan.Zero : HubProcess.TimeOf(redis));

    public static async Task<HubServers> StartTrackerAsync(bool withOnlineList)
    {
        var kind = withOnlineList ? PresenceHubProgram.OursWithOnlineList : HubProgram.Ours;
        var seed = await StartAsync(kind);
        return new HubServers(seed, await StartAsync(kind, seed.Node), redis: null);
    }

    /// <returns>Null if <c>redis-server</c> is not on the PATH.</returns>
    public static async Task<HubServers?> StartRedisAsync()
    {
        var port = Ports.Free();
        if (RedisStore.StartServer(port) is not { } server)
            return null;

        try
        {
            return new HubServers(await StartAsync(HubProgram.Redis, $"{port}"), await StartAsync(HubProgram.Redis, $"{port}"), server);
        }
        catch
        {
            // Unlike the web servers, Redis does not exit with this process.
            server.Kill();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await first.DisposeAsync();
        await second.DisposeAsync();
        redis?.Kill();
        redis?.Dispose();
    }

    private static Task<HubProcess> StartAsync(params string[] arguments) =>
        HubProcess.StartWithShortWarmUpAsync([PresenceHubProgram.Name, .. arguments]);
}
