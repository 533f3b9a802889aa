using Npgsql;
using PresenceTracker.PostgreSql;

namespace PresenceTracker.EndToEndTests.Storage;

/// <summary>Pooled connections that lead to a standby, or nowhere, while new connections work.</summary>
public sealed class PostgreSqlFailoverTests(PostgresServer server, ITestOutputHelper output) : IClassFixture<PostgresServer>, IAsyncLifetime
{
    private static readonly StoredBan Ban = new("troll", null, 1, 2, "spam", 2, 0);

    private readonly PostgresServer _standby = new();

    [PostgresFact]
    public async Task The_first_write_after_the_name_has_moved_to_the_primary_succeeds()
    {
        var url = await CreateReplicatedDatabaseAsync();
        using var relay = new DatabaseRelay(_standby);
        await using var source = NpgsqlDataSource.Create(PostgreSqlConnectionString.Parse(relay.Relay(url)));
        ITrackerStore[] stores = [new PostgreSqlTrackerStore(relay.Relay(url)), new PostgreSqlTrackerStore(source)];
        foreach (var store in stores)
        {
            var error = await Assert.ThrowsAnyAsync<NpgsqlException>(() => store.MergeBansAsync([Ban], default));
            Assert.Contains("read-only", error.Message, StringComparison.Ordinal);
            await FillPoolAsync(store);
        }

        relay.MoveTo(server);

        foreach (var store in stores)
        {
            Assert.Equal([Ban], await store.MergeBansAsync([Ban], default));
            await store.CloseAsync();
        }
    }

    [PostgresFact]
    public Task A_dropped_idle_connection_fails_no_call() => WriteAfterDropAsync(query: "");

    [PostgresFact]
    public Task A_dropped_idle_connection_fails_no_call_when_the_role_of_the_host_is_checked() =>
        WriteAfterDropAsync("?target_session_attrs=read-write&host_recheck_seconds=0");

    [Fact]
    public async Task A_node_stores_bans_again_after_its_standby_is_replaced_by_the_primary()
    {
        var url = await CreateReplicatedDatabaseAsync();
        using var relay = new DatabaseRelay(_standby);
        await using var host = await HostNode.StartAsync("--store", relay.Relay(url));
        Assert.False(await TryBanAsync(host));

        relay.MoveTo(server);

        Figures.Print(output, $"Bans are stored {(await BanAsync(host)).TotalSeconds:F1} s after the name has moved");
    }

    [Fact]
    public async Task A_node_with_two_hosts_finds_the_primary_and_follows_a_promotion()
    {
        var url = await CreateReplicatedDatabaseAsync();
        await using var host = await HostNode.StartAsync("--store", $"{url}?host=127.0.0.1,127.0.0.1&port={_standby.Port},{server.Port}");
        await BanAsync(host);

        await server.StopAsync();
        Assert.False(await TryBanAsync(host));
        await _standby.PromoteAsync();

        Figures.Print(output, $"Bans are stored {(await BanAsync(host)).TotalSeconds:F1} s after a promotion");
    }

    [Fact]
    public async Task At_most_one_ban_fails_after_a_firewall_has_dropped_the_connections_of_a_node()
    {
        var url = await server.CreateDatabaseAsync();
        using var relay = new DatabaseRelay(server);
        await using var host = await HostNode.StartAsync("--store", relay.Relay(url));
        await Task.WhenAll(Enumerable.Range(0, 20).Select(user => host.Tracker.LastSeenAsync($"user{user}")));

        relay.DropSilently();

        var failures = 0;
        for (var call = 0; call < 6; call++)
            failures += await TryBanAsync(host) ? 0 : 1;
        Figures.Print(output, $"{failures} of 6 bans failed after the connections were dropped");
        Assert.InRange(failures, 0, 1);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _standby.DisposeAsync();

    private static Task FillPoolAsync(ITrackerStore store) =>
        Task.WhenAll(Enumerable.Range(0, 5).Select(_ => store.OpenAsync("presence", default)));

    private static Task<TimeSpan> BanAsync(HostNode host) =>
        Eventually.HoldsAsync("a stored ban", Expect.WaitTimeout, async () => await TryBanAsync(host) ? null : "status 503");

    private static async Task<bool> TryBanAsync(HostNode host)
    {
        using var response = await host.Http.PutAsync("api/bans?key=troll&seconds=9999", null);
        return response.StatusCode != HttpStatusCode.ServiceUnavailable && response.EnsureSuccessStatusCode().IsSuccessStatusCode;
    }

    private async Task WriteAfterDropAsync(string query)
    {
        var url = await server.CreateDatabaseAsync();
        using var relay = new DatabaseRelay(server);
        ITrackerStore store = new PostgreSqlTrackerStore(relay.Relay(url) + query);
        await FillPoolAsync(store);

        relay.DropSilently();

        Assert.Equal([Ban], await store.MergeBansAsync([Ban], default).InTime());
        await FillPoolAsync(store).InTime();
        await store.CloseAsync();
    }

    private async Task<string> CreateReplicatedDatabaseAsync()
    {
        var url = await server.CreateDatabaseAsync();
        ITrackerStore store = new PostgreSqlTrackerStore(url);
        await store.OpenAsync("presence", default);
        await store.CloseAsync();
        await _standby.FollowAsync(server);
        return url;
    }
}
