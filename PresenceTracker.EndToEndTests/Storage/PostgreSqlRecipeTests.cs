using System.Text.RegularExpressions;
using Npgsql;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Storage;

/// <summary>The manual's setup, in a database that grants each new table in <c>public</c> to the role of browsers.</summary>
public sealed class PostgreSqlRecipeTests(PostgresServer server) : IClassFixture<PostgresServer>
{
    private const string TablesOfBrowsers = """
        SELECT count(*) FILTER (WHERE has_schema_privilege('anon', relnamespace, 'USAGE') AND has_table_privilege('anon', oid, 'SELECT'))
            || ' of ' || count(*) FROM pg_class WHERE relkind = 'r' AND relname LIKE 'presence%'
        """;

    private static string[] Scripts => [.. Example.InGuide("storage.md").Where(sql => sql.Language == "sql").Select(sql => sql.Text)];

    [PostgresFact]
    public async Task The_role_of_browsers_cannot_use_the_tables()
    {
        var url = await CreateDatabaseAsync();
        await PostgresServer.ExecuteAsync(url, Scripts.FirstOrDefault() ?? "SELECT 1");

        foreach (var page in (string[])["docs/guides/storage.md", "PresenceTracker.PostgreSql/README.md"])
        {
            await using var host = await HostNode.StartAsync("--store", url + QueryIn(page));
            Assert.Equal("0 of 4", await PostgresServer.PsqlAsync(url, "-c", TablesOfBrowsers));
        }
    }

    [PostgresFact]
    public async Task Tables_that_are_moved_out_of_the_public_schema_keep_their_bans()
    {
        var url = await CreateDatabaseAsync();
        await using (var before = await HostNode.StartAsync("--store", url))
            await before.Tracker.BanAsync("troll", TimeSpan.FromHours(1));

        // Tables that an earlier release created still have the database's default privileges.
        await PostgresServer.ExecuteAsync(url, "GRANT SELECT ON ALL TABLES IN SCHEMA public TO anon");
        Assert.Equal("4 of 4", await PostgresServer.PsqlAsync(url, "-c", TablesOfBrowsers));

        await PostgresServer.ExecuteAsync(url, string.Join('\n', Scripts));

        await using var after = await HostNode.StartAsync("--store", url + QueryIn("docs/guides/storage.md"));
        Assert.Equal("0 of 4", await PostgresServer.PsqlAsync(url, "-c", TablesOfBrowsers));
        Assert.Contains("troll", await after.Http.GetStringAsync("api/bans"), StringComparison.Ordinal);
    }

    [PostgresFact]
    public async Task A_busy_node_opens_five_connections()
    {
        var url = await server.CreateDatabaseAsync();
        const string Count = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'node' AND datname = current_database()";
        await using var host = await HostNode.StartAsync("--store", $"{url}?application_name=node");
        await using var source = NpgsqlDataSource.Create(PostgreSql.PostgreSqlConnectionString.Parse(url));
        Task calls;
        await using (var blocker = await source.OpenConnectionAsync())
        {
            await using var block = new NpgsqlCommand("BEGIN; LOCK presence_last_seen, presence_bans", blocker);
            await block.ExecuteNonQueryAsync();
            var keys = Enumerable.Range(0, 50).Select(user => $"user{user}").ToList();
            calls = Task.WhenAll([
                .. keys.Select(key => host.Tracker.LastSeenAsync(key)),
                host.Tracker.BanAsync("troll", TimeSpan.FromHours(1)),
            ]);
            await Eventually.HoldsAsync("five blocked connections", Expect.WaitTimeout, async () =>
                await PostgresServer.PsqlAsync(url, "-c", $"{Count} AND wait_event_type = 'Lock'") is not "5" and var seen ? seen : null
            );
            await using var release = new NpgsqlCommand("ROLLBACK", blocker);
            await release.ExecuteNonQueryAsync();
        }

        await calls.InTime();

        Assert.Equal("5", await PostgresServer.PsqlAsync(url, "-c", Count));
    }

    private static string QueryIn(string page) =>
        new Uri(Regex.Match(Repository.Read(page), """new PostgreSqlTrackerStore\("([^"]+)""").Groups[1].Value).Query;

    private async Task<string> CreateDatabaseAsync()
    {
        var url = await server.CreateDatabaseAsync();
        await PostgresServer.ExecuteAsync(
            url,
            """
            DO $$ BEGIN CREATE ROLE anon; CREATE ROLE presence; EXCEPTION WHEN duplicate_object THEN NULL; END $$;
            ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon
            """
        );
        return url;
    }
}
