using PresenceTracker.EndToEndTests.Redis;
using PresenceTracker.Simulator.Histories;
using StackExchange.Redis;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Behind a round-robin proxy, the later call for a lease wins, as it does for a key in Redis.</summary>
public sealed class RoundRobinOrderTests(ITestOutputHelper output)
{
    private const string Room = "leases";
    private const string ApiKey = "key-of-the-round-robin-backend";
    private const int Seed = 1;

    [Fact]
    public Task The_later_call_wins_on_idle_servers_with_direct_links() => AssertOverDirectLinksAsync(isBusy: false);

    [Fact]
    public Task The_later_call_wins_on_busy_servers_with_direct_links() => AssertOverDirectLinksAsync(isBusy: true);

    [RedisFact]
    public Task The_later_call_wins_on_idle_servers_that_connect_through_Redis() => AssertOverRedisAsync(isBusy: false);

    [RedisFact]
    public Task The_later_call_wins_on_busy_servers_that_connect_through_Redis() => AssertOverRedisAsync(isBusy: true);

    /// <summary>Shows that the driver and the checker demand no more than a linearizable store gives.</summary>
    [RedisFact]
    public async Task The_checker_accepts_one_Redis_key_for_each_lease()
    {
        await using var redis = await RedisServer.StartAsync();
        await using var connection = await ConnectionMultiplexer.ConnectAsync($"{redis.Host}:{redis.Port}");

        await new RandomLeaseCalls(new RedisKeys(connection.GetDatabase()), Seed).AssertOrderAsync(output, "keys in Redis");
    }

    private async Task AssertOverDirectLinksAsync(bool isBusy)
    {
        await using var cluster = await HostCluster.StartAsync(3, "--api-key", ApiKey);
        await AssertOrderAsync(cluster, isBusy, "direct links");
    }

    private async Task AssertOverRedisAsync(bool isBusy)
    {
        await using var hosts = await RedisHosts.StartAsync(machines: null, "--api-key", ApiKey);
        await AssertOrderAsync(hosts.Cluster, isBusy, "links through Redis");
    }

    private async Task AssertOrderAsync(HostCluster cluster, bool isBusy, string links)
    {
        await using var balancer = new Balancer(cluster.Hosts.Select(host => host.Url));

        // Each request uses a new connection, and so goes to the next server.
        using var backend = new HttpClient { BaseAddress = balancer.Url, DefaultRequestHeaders = { ConnectionClose = true } };
        foreach (var http in cluster.Hosts.Select(host => host.Http).Append(backend))
            http.DefaultRequestHeaders.Authorization = new("Bearer", ApiKey);

        var calls = new RandomLeaseCalls(new Servers(backend, cluster), Seed).AssertOrderAsync(
            output,
            $"{links}, {(isBusy ? "busy" : "idle")}"
        );
        await Task.WhenAll([calls, .. isBusy ? cluster.Hosts.Select(host => UpdateAsync(host, until: calls)) : []]);
    }

    /// <summary>Makes up to 1,000 updates per second in topics of all shards, so that the server batches its pushes.</summary>
    private static async Task UpdateAsync(HostProcess host, Task until)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (var round = 0; !until.IsCompleted; round++)
        {
            var updates = Enumerable
                .Range(0, 20)
                .Select(index => new
                {
                    topic = $"busy:{index}",
                    key = host.Name,
                    meta = new { round },
                });
            using var response = await host.Http.PostAsJsonAsync("api/presences?lease=1h", updates);
            response.EnsureSuccessStatusCode();
            await timer.WaitForNextTickAsync();
        }
    }

    private sealed class Servers(HttpClient backend, HostCluster cluster) : ILeaseService
    {
        public async Task<bool> SendAsync(BackendRequest request)
        {
            var (key, kind, meta, isInvisible, seconds) = request;
            var path = WebServer.PathOf(Room, key, $"?owner={key}");
            using var body = new StringContent(meta);
            using var response = await (
                kind switch
                {
                    BackendRequestKind.Put => backend.PutAsync($"{path}&lease={seconds}s&invisible={isInvisible}", body),
                    BackendRequestKind.Delete => backend.DeleteAsync(path),
                    BackendRequestKind.RemoveByKey => backend.DeleteAsync($"api/presences?key={key}"),
                    _ => backend.DeleteAsync($"api/presences?owner={key}"),
                }
            );
            if (response.StatusCode == HttpStatusCode.ServiceUnavailable)
                return false;
            if (kind != BackendRequestKind.Delete || response.StatusCode != HttpStatusCode.NotFound)
                response.EnsureSuccessStatusCode();
            return true;
        }

        public Task<ILookup<string, ShownLease>[]> ReadAsync() => Task.WhenAll(cluster.Hosts.Select(ReadAsync));

        private static async Task<ILookup<string, ShownLease>> ReadAsync(HostProcess host)
        {
            var list = (await host.Http.GetFromJsonAsync<JsonObject>($"api/presences?topic={Room}&invisible=true"))!;
            var rows = list["presences"]!.AsArray();
            Assert.Equal((int)list["count"]!, rows.Count);
            return rows.ToLookup(
                row => (string)row!["key"]!,
                row => new ShownLease(row!["meta"]!.ToJsonString(), row["invisible"] is not null)
            );
        }
    }

    private sealed class RedisKeys(IDatabase database) : ILeaseService
    {
        private readonly ConcurrentDictionary<string, bool> _keys = new();

        public async Task<bool> SendAsync(BackendRequest request)
        {
            _keys[request.Key] = true;
            var value = JsonSerializer.Serialize(new ShownLease(request.Meta, request.IsInvisible));
            await (
                request.Kind == BackendRequestKind.Put
                    ? database.StringSetAsync(request.Key, value, TimeSpan.FromSeconds(request.Seconds))
                    : database.KeyDeleteAsync(request.Key)
            );
            return true;
        }

        public async Task<ILookup<string, ShownLease>[]> ReadAsync()
        {
            string[] keys = [.. _keys.Keys];
            var values = await database.StringGetAsync([.. keys.Select(key => (RedisKey)key)]);
            var found = keys.Zip(values).Where(pair => pair.Second.HasValue);
            return [found.ToLookup(pair => pair.First, pair => JsonSerializer.Deserialize<ShownLease>(pair.Second.ToString())!)];
        }
    }
}
