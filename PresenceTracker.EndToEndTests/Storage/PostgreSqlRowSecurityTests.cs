using Npgsql;
using PresenceTracker.Tests.Storage;

namespace PresenceTracker.EndToEndTests.Storage;

/// <summary>A database that grants each new table to the role of browsers. The node's role is not a superuser.</summary>
public sealed class PostgreSqlRowSecurityTests(PostgresServer server) : IClassFixture<PostgresServer>
{
    private static readonly string[] Tables = ["presence_schema", "presence_bans", "presence_nodes", "presence_last_seen"];

    [PostgresFact]
    public async Task The_role_of_browsers_cannot_read_or_change_the_tables_that_a_node_creates()
    {
        var url = await CreateDatabaseAsync();

        await AssertProtectedAsync(url);

        foreach (var table in Tables)
            await Assert.ThrowsAsync<PostgresException>(() => PostgresServer.ExecuteAsync(url, $"SET ROLE browser; TRUNCATE {table}"));
    }

    [PostgresFact]
    public async Task The_script_for_a_role_admits_only_that_role()
    {
        var url = await CreateDatabaseAsync();
        await PostgresServer.ExecuteAsync(url, PostgreSqlTrackerStore.GetSchemaScript(role: "node"));

        await AssertProtectedAsync(url);
    }

    [PostgresFact]
    public async Task Tables_that_an_administrator_made_and_granted_keep_working()
    {
        var url = await CreateDatabaseAsync();
        await PostgresServer.ExecuteAsync(url, PostgreSqlTrackerStore.GetSchemaScript());
        await PostgresServer.ExecuteAsync(url, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO node");

        await using var contract = new StoreContract(() => new PostgreSqlTrackerStore(As("node", url)));

        await contract.ConcurrentNodesConvergeAsync();
    }

    [PostgresFact]
    public async Task A_node_with_another_role_fails_instead_of_seeing_no_bans_until_it_is_granted_the_owner()
    {
        var url = await CreateDatabaseAsync();
        await AssertProtectedAsync(url);
        await PostgresServer.ExecuteAsync(url, "GRANT ALL ON ALL TABLES IN SCHEMA public TO successor");
        await using (var contract = new StoreContract(() => new PostgreSqlTrackerStore(As("successor", url))))
            await contract.AssertRejectedAsync("row-level security");

        await PostgresServer.ExecuteAsync(url, "GRANT node TO successor");

        await using var host = await HostNode.StartAsync("--store", As("successor", url));
        Assert.NotNull(host.Tracker.FindBan("", "troll"));
    }

    private static string As(string role, string url) => $"{url}?user={role}&password=x";

    private static async Task AssertProtectedAsync(string url)
    {
        await using (var before = await HostNode.StartAsync("--store", As("node", url)))
            await before.Tracker.BanAsync("troll", TimeSpan.FromDays(1));

        foreach (var table in Tables)
        {
            Assert.Equal("0", await PostgresServer.PsqlAsync(As("browser", url), "-c", $"SELECT count(*) FROM {table}"));
            await PostgresServer.ExecuteAsync(url, $"SET ROLE browser; DELETE FROM {table}");
        }

        await using var after = await HostNode.StartAsync("--store", As("node", url));
        Assert.NotNull(after.Tracker.FindBan("", "troll"));
    }

    private async Task<string> CreateDatabaseAsync()
    {
        var url = await server.CreateDatabaseAsync();
        await PostgresServer.ExecuteAsync(
            url,
            """
            DO $$ BEGIN
                CREATE ROLE browser LOGIN PASSWORD 'x'; CREATE ROLE node LOGIN PASSWORD 'x'; CREATE ROLE successor LOGIN PASSWORD 'x';
            EXCEPTION WHEN duplicate_object THEN NULL; END $$;
            GRANT CREATE ON SCHEMA public TO node;
            ALTER DEFAULT PRIVILEGES FOR ROLE node, test IN SCHEMA public GRANT ALL ON TABLES TO browser
            """
        );
        return url;
    }
}
