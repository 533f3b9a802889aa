namespace PresenceTracker.EndToEndTests.Storage;

/// <summary>Host processes that are killed, and whose database stops.</summary>
public sealed class StoredHostTests(PostgresServer server, ITestOutputHelper output) : IClassFixture<PostgresServer>, IAsyncLifetime
{
    private const string Room = "room:1";

    private static readonly int Kills = LongTests.IsSoak ? 25 : 5;

    private readonly TestFolder _folder = new();
    private readonly List<HostProcess> _hosts = [];

    [Fact]
    public Task Acknowledged_decisions_survive_when_all_nodes_are_killed() => KillRepeatedlyAsync(rounds: 1, Files());

    [Fact]
    public Task Acknowledged_decisions_survive_repeated_kills_with_SQLite() => KillRepeatedlyAsync(Kills, Files());

    [Fact]
    public async Task Acknowledged_decisions_survive_repeated_kills_with_PostgreSQL() =>
        await KillRepeatedlyAsync(Kills, [.. Enumerable.Repeat(await server.CreateDatabaseAsync(), 2)]);

    [PostgresFact]
    [Trait(Suite.Name, Suite.Gate)]
    public Task The_store_catches_up_after_a_short_outage() => RunOutageAsync(TimeSpan.FromSeconds(1));

    [Fact]
    public Task The_store_catches_up_after_an_outage_of_a_minute() => RunOutageAsync(TimeSpan.FromMinutes(1));

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await KillAllAsync();
        _folder.Dispose();
    }

    private string[] Files() => [Path.Combine(_folder.FullName, "a.db"), Path.Combine(_folder.FullName, "b.db")];

    private async Task KillRepeatedlyAsync(int rounds, string[] stores)
    {
        var seed = ReplaySeed.Number ?? 1;
        output.WriteLine(ReplaySeed.Command(seed, "Acknowledged_decisions", "PRESENCE_LONG_TESTS=soak"));
        var random = new Random(seed);

        // For each key, the reason of its last acknowledged ban, or null for an unban, and then those of unanswered calls.
        var allowed = Enumerable.Range(0, 12).ToDictionary(user => $"user{user}", _ => new List<string?> { null });
        var acknowledged = 0;
        await StartAllAsync(stores);
        for (var round = 1; round <= rounds; round++)
        {
            var (killAt, isDue) = (acknowledged + random.Next(10, 60), new TaskCompletionSource());
            var moderators = Task.WhenAll(
                allowed
                    .Keys.Chunk(4)
                    .Select(keys => ModerateAsync(keys, new Random(random.Next()), allowed, () =>
                        {
                            if (Interlocked.Increment(ref acknowledged) == killAt)
                                isDue.SetResult();
                        }))
            );
            await await Task.WhenAny(isDue.Task, moderators).InTime();
            Assert.True(isDue.Task.IsCompleted, _hosts[0].Log);
            await Task.WhenAll([.. _hosts.Select(host => host.KillAsync()), moderators]);
            await StartAllAsync(stores);
            foreach (var host in _hosts)
            {
                await Eventually.HoldsAsync($"all acknowledged decisions after round {round}", Expect.WaitTimeout, async () =>
                {
                    var bans = await BansAsync(host);
                    return allowed.Keys.FirstOrDefault(key => bans[key].DefaultIfEmpty().Except(allowed[key]).Any());
                });
            }
        }

        Figures.Print(output, $"{acknowledged} acknowledged decisions in {rounds} rounds of kills");
    }

    /// <summary>Bans and unbans through random Hosts until one is killed.</summary>
    private async Task ModerateAsync(string[] keys, Random random, Dictionary<string, List<string?>> allowed, Action onAcknowledged)
    {
        try
        {
            while (true)
            {
                var (key, http) = (keys[random.Next(keys.Length)], _hosts[random.Next(_hosts.Count)].Http);
                var reason = random.Next(3) == 0 ? null : $"{random.Next()}";
                allowed[key].Add(reason);
                using var response = await (
                    reason is null
                        ? http.DeleteAsync($"api/bans?key={key}")
                        : http.PutAsync($"api/bans?key={key}&seconds=9999&reason={reason}", null)
                );

                // A stalled disk leaves the call unacknowledged.
                if (response.StatusCode == HttpStatusCode.ServiceUnavailable)
                    continue;

                Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
                allowed[key].RemoveRange(0, allowed[key].Count - 1);
                onAcknowledged();
            }
        }
        catch (Exception error) when (error is HttpRequestException or System.Net.Sockets.SocketException)
        {
            // The Host was killed.
        }
    }

    private async Task RunOutageAsync(TimeSpan outage)
    {
        var url = await server.CreateDatabaseAsync();
        await StartAllAsync(url, url);
        var (a, b) = (_hosts[0], _hosts[1]);
        await b.PutAsync(Room, "troll", lease: "1h");
        await server.StopAsync();

        using var ban = await a.Http.PutAsync("api/bans?key=troll&seconds=9999", null);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, ban.StatusCode);
        Assert.Contains("in force, but it was not stored", await ban.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        await HostCluster.WaitForKeysAsync(_hosts, Room);
        List<string> visitors = [];
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < outage; await pace.WaitForNextTickAsync())
        {
            var keys = Enumerable.Range(visitors.Count, 40).Select(user => $"user{user}").ToList();
            await Task.WhenAll(keys.Select((key, index) => _hosts[index % 2].PutAsync(Room, key, lease: "1h")));
            await HostCluster.WaitForKeysAsync(_hosts, Room, keys);
            await Task.WhenAll(keys.Select((key, index) => _hosts[index % 2].DeleteAsync(Room, key)));
            visitors.AddRange(keys);
        }

        await StoreStatusAsync("failing");
        Assert.Equal(1, await a.MetricAsync("presence_store_failing"));
        await server.StartAsync();
        await StoreStatusAsync("ok");
        Assert.Contains("Failed to use the store", a.Log, StringComparison.Ordinal);
        Assert.DoesNotContain(PostgresServer.Password[..4], a.Log + b.Log, StringComparison.Ordinal);
        await KillAllAsync();

        ITrackerStore store = new PostgreSqlTrackerStore(url);
        Assert.Equal("troll", Assert.Single(await store.ReadBansAsync(0, default)).Key);
        Assert.Equal(visitors.Count, (await store.ReadLastSeenAsync(visitors, default)).Count(row => !row.IsOnline));
        await store.CloseAsync();
        Figures.Print(output, $"{visitors.Count} leaves stored after an outage of {outage.TotalSeconds} s");
    }

    private Task<TimeSpan[]> StoreStatusAsync(string status) =>
        Task.WhenAll(
            _hosts.Select(host =>
                Eventually.HoldsAsync($"a ready node whose store is {status}", Expect.WaitTimeout, async () =>
                    (string?)(await host.Http.GetFromJsonAsync<JsonObject>("health/ready"))!["store"] == status ? null : host.Log
                )
            )
        );

    private static async Task<ILookup<string, string?>> BansAsync(HostProcess host) =>
        (await host.Http.GetFromJsonAsync<JsonObject>("api/bans"))!["bans"]!
            .AsArray()
            .ToLookup(ban => (string)ban!["key"]!, ban => (string?)ban!["reason"]);

    private async Task StartAllAsync(params string[] stores)
    {
        await KillAllAsync();
        var ports = Array.ConvertAll(stores, _ => FreePorts.Take());
        foreach (var (store, port) in stores.Zip(ports))
        {
            Dictionary<string, string> variables = new() { ["PRESENCE_STORE_FILE"] = _folder.Write($"secret{port}", $"\uFEFF{store}\r\n") };
            _hosts.Add(
                HostProcess.Launch(new(HttpPort: 0, port, [.. ports.Select(seed => $"127.0.0.1:{seed}")]) { Variables = variables })
            );
        }

        await Task.WhenAll(_hosts.Select(host => host.ReadyAsync()));
    }

    private async Task KillAllAsync()
    {
        await Task.WhenAll(_hosts.Select(async host => await host.DisposeAsync()));
        _hosts.Clear();
    }
}
