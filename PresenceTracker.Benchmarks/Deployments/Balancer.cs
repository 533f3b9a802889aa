namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>Chooses the ready server with the fewest clients. It polls readiness once a second, and copies no bytes. Thread-safe.</summary>
internal sealed class Balancer(HttpClient http)
{
    private readonly Dictionary<DeployedServer, int> _clients = [];

    /// <summary>Completes when the server is ready. It gets clients until a health check fails.</summary>
    public async Task AddAsync(DeployedServer server)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!await IsReadyAsync(server))
            await Task.Delay(200, timeout.Token);
        lock (_clients)
            _clients.Add(server, 0);
        _ = WatchAsync(server);
    }

    public DeployedServer Assign()
    {
        lock (_clients)
        {
            var server = _clients.MinBy(entry => entry.Value).Key;
            _clients[server]++;
            return server;
        }
    }

    public void Remove(DeployedServer server)
    {
        lock (_clients)
            _clients.Remove(server);
    }

    private async Task WatchAsync(DeployedServer server)
    {
        while (await IsReadyAsync(server))
            await Task.Delay(TimeSpan.FromSeconds(1));
        Remove(server);
    }

    private async Task<bool> IsReadyAsync(DeployedServer server)
    {
        try
        {
            using var response = await http.GetAsync($"{server.Url}/health/ready");
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
