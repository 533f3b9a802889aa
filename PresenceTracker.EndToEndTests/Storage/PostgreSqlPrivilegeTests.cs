using System.Text.RegularExpressions;
using Npgsql;
using PresenceTracker.Tests.Storage;

namespace PresenceTracker.EndToEndTests.Storage;

/// <summary>A database that grants each new table to the role of browsers. The node's role is not a superuser.</summary>
public sealed class PostgreSqlPrivilegeTests(PostgresServer server) : IClassFixture<PostgresServer>
{
    private static readonly string[] Tables = ["presence_schema", "presence_bans", "presence_nodes", "presence_last_seen"];

    [PostgresFact]
    public async Task The_role_of_browsers_cannot_read_or_change_the_tables_that_a_node_creates()
    {
        var url = await CreateDatabaseAsync();

        await AssertProtectedAsync(url);

        await Assert.ThrowsAsync<PostgresException>(() => PostgresServer.ExecuteAsync(url, "SET ROLE visitor; TABLE presence_bans"));
        await Assert.ThrowsAsync<PostgresException>(() => PostgresServer.ExecuteAsync(url, "SET ROLE writer; DELETE FROM presence_bans"));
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
    public async Task A_backup_role_and_the_node_can_dump_the_tables()
    {
        foreach (var hasScript in (bool[])[false, true])
        {
            var url = await CreateDatabaseAsync();
            if (hasScript)
                await PostgresServer.ExecuteAsync(url, PostgreSqlTrackerStore.GetSchemaScript(role: "node"));
            await using (var host = await HostNode.StartAsync("--store", As("node", url)))
                await host.Tracker.BanAsync("troll", TimeSpan.FromDays(1));

            foreach (var role in (string[])["backup", "reader", "writer", "node"])
                Assert.Contains(Convert.ToHexStringLower("troll"u8), await DumpAsync(role, url), StringComparison.Ordinal);
        }
    }

    [PostgresFact]
    public async Task The_upgrade_step_lets_a_backup_read_the_tables_of_the_last_release_and_keeps_browsers_out()
    {
        var url = await CreateDatabaseAsync();
        await PostgresServer.ExecuteAsync(url, $"SET ROLE node; {PostgreSqlTrackerStore.GetSchemaScript()}");
        await EnableRowSecurityAsync(url);
        var step = Regex
            .Match(Repository.Read("CHANGELOG.md"), "`(REVOKE ALL [^`]*)`.*?`(ALTER TABLE presence_bans DISABLE [^`]*)`")
            .Groups;

        await PostgresServer.ExecuteAsync(url, step[1].Value.Replace("anon, authenticated", "browser", StringComparison.Ordinal));
        foreach (var table in Tables)
            await PostgresServer.ExecuteAsync(url, step[2].Value.Replace("presence_bans", table, StringComparison.Ordinal));

        await AssertProtectedAsync(url);
        Assert.Contains(Convert.ToHexStringLower("troll"u8), await DumpAsync("backup", url), StringComparison.Ordinal);
    }

    [PostgresFact]
    public async Task A_node_that_row_level_security_would_show_no_bans_fails_until_it_is_granted_the_owner()
    {
        var url = await CreateDatabaseAsync();
        await AssertProtectedAsync(url);
        await EnableRowSecurityAsync(url);
        await PostgresServer.ExecuteAsync(url, "GRANT ALL ON ALL TABLES IN SCHEMA public TO successor");
        await using (var contract = new StoreContract(() => new PostgreSqlTrackerStore(As("successor", url))))
            await contract.AssertRejectedAsync("row-level security");

        await PostgresServer.ExecuteAsync(url, "GRANT node TO successor");

        await using var host = await HostNode.StartAsync("--store", As("successor", url));
        Assert.NotNull(await host.Tracker.FindBanAsync("", "troll"));
    }

    private static Task<string> DumpAsync(string role, string url) => ConsoleProcess.ExecuteAsync("pg_dump", As(role, url));

    private static Task EnableRowSecurityAsync(string url) =>
        PostgresServer.ExecuteAsync(url, string.Concat(Tables.Select(table => $"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY;")));

    private static string As(string role, string url) => $"{url}?user={role}&password=x";

    private static async Task AssertProtectedAsync(string url)
    {
        await using (var before = await HostNode.StartAsync("--store", As("node", url)))
            await before.Tracker.BanAsync("troll", TimeSpan.FromDays(1));

        foreach (var table in Tables)
        {
            foreach (var command in (string[])["SELECT FROM", "DELETE FROM", "TRUNCATE"])
            {
                var sql = $"SET ROLE browser; {command} {table}";
                var error = await Assert.ThrowsAsync<PostgresException>(() => PostgresServer.ExecuteAsync(url, sql));
                Assert.Equal(PostgresErrorCodes.InsufficientPrivilege, error.SqlState);
            }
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
                CREATE ROLE browser; CREATE ROLE node LOGIN PASSWORD 'x'; CREATE ROLE successor LOGIN PASSWORD 'x';
                CREATE ROLE backup LOGIN PASSWORD 'x' IN ROLE pg_read_all_data;
                CREATE ROLE reader LOGIN PASSWORD 'x'; CREATE ROLE visitor;
                CREATE ROLE gateway LOGIN PASSWORD 'x' IN ROLE browser, visitor; CREATE ROLE writer LOGIN PASSWORD 'x';
            EXCEPTION WHEN duplicate_object THEN NULL; END $$;
            GRANT CREATE ON SCHEMA public TO node;
            ALTER DEFAULT PRIVILEGES FOR ROLE node, test IN SCHEMA public GRANT ALL ON TABLES TO browser, writer;
            ALTER DEFAULT PRIVILEGES FOR ROLE node, test IN SCHEMA public GRANT SELECT ON TABLES TO reader, visitor
            """
        );
        return url;
    }
}
