using System.Text.RegularExpressions;
using PresenceTracker.Tests.Storage;

namespace PresenceTracker.EndToEndTests.Storage;

/// <summary>PostgreSQL as operators run it: with TLS, a pooler, restricted roles and backups.</summary>
public sealed class PostgreSqlOperationTests(PostgresServer server) : IClassFixture<PostgresServer>, IDisposable
{
    private static readonly StoredBan Ban = new("troll", null, 1, 2, "spam", 2, 0);

    private readonly TestFolder _folder = new();

    [PostgresFact]
    public async Task The_store_accepts_the_certificates_that_psql_accepts_and_names_the_cause_otherwise()
    {
        using TestAuthority authority = new(),
            other = new();
        var (certificate, key) = authority.Write("server", DateTimeOffset.UtcNow.AddDays(1));
        await server.UseTlsAsync(certificate, key);
        var url = await server.CreateDatabaseAsync();
        var otherName = url.Replace("127.0.0.1", "localhost", StringComparison.Ordinal);
        var missing = Path.Combine(_folder.FullName, "missing.pem");
        (string Url, string? Cause)[] cases =
        [
            ($"{url}?sslmode=require", null),
            ($"{url}?sslmode=require&sslrootcert={missing}", null),
            ($"{otherName}?sslmode=require&sslrootcert={authority.AuthorityFile}", null),
            ($"{url}?sslmode=require&sslrootcert={other.AuthorityFile}", $"certificate authority in {other.AuthorityFile}"),
            ($"{url}?ssl=true&sslrootcert={other.AuthorityFile}", "certificate authority"),
            ($"{url}?sslmode=prefer&sslrootcert={other.AuthorityFile}", null),
            ($"{url}?sslmode=verify-ca&sslrootcert={missing}", missing),
            ($"{url}?sslmode=verify-full&sslrootcert={authority.AuthorityFile}", null),
            ($"{otherName}?sslmode=verify-full&sslrootcert={authority.AuthorityFile}", "name the host localhost"),
            ($"{url}?sslmode=verify-full", "certificate authority that this machine trusts"),
            ($"{url}?sslmode=verify-full&sslrootcert=system", "certificate authority that this machine trusts"),
        ];

        await Assert.AllAsync(cases, test => AssertSameAsPsqlAsync(test.Url, test.Cause));
    }

    [PostgresFact]
    public async Task Hosts_ports_and_session_attributes_work_as_in_psql()
    {
        var url = await server.CreateDatabaseAsync();
        var (database, socket) = (new Uri(url).Segments[^1], Uri.EscapeDataString(server.Folder));
        var readOnly = await server.CreateDatabaseAsync();
        await PostgresServer.ExecuteAsync(
            readOnly,
            $"ALTER DATABASE {new Uri(readOnly).Segments[^1]} SET default_transaction_read_only = on"
        );
        (string Url, string? Cause)[] cases =
        [
            ($"{url}?target_session_attrs=read-write", null),
            ($"{url}?target_session_attrs=primary&keepalives=1&keepalives_interval=10&tcp_user_timeout=9000", null),
            ($"{readOnly}?target_session_attrs=read-write", "target_session_attrs"),
            ($"postgres://test@{socket}:{server.Port}/{database}", null),
            ($"postgres://test@{socket}:{server.Port}/{database}?sslmode=require&keepalives_idle=30", null),
            ($"postgres://test@{socket}:1,{socket}:{server.Port}/{database}?connect_timeout=60", null),
            ($"postgres://test@:{server.Port}/{database}?host={socket}", null),
            ($"host={server.Folder},{server.Folder} port=1,{server.Port} user=test dbname={database} connect_timeout=60", null),
            ($"hostaddr=127.0.0.1 port={server.Port} user=test password={PostgresServer.Password} dbname={database}", null),
        ];

        await Assert.AllAsync(cases, test => AssertSameAsPsqlAsync(test.Url, test.Cause));
    }

    [ProgramFact("/usr/sbin/pgbouncer", "pgbouncer")]
    public async Task The_search_path_works_behind_PgBouncer_and_does_not_reach_its_other_clients()
    {
        var (url, port) = (await server.CreateDatabaseAsync(), FreePorts.Take());
        await PostgresServer.ExecuteAsync(url, "CREATE SCHEMA one; CREATE SCHEMA two");
        var settings = Path.Combine(server.Folder, "pgbouncer.ini");
        await File.WriteAllTextAsync(
            settings,
            $"""
            [databases]
            chat = host={server.Folder} port={server.Port} dbname={new Uri(url).Segments[^1]} user=test
            [pgbouncer]
            listen_addr = 127.0.0.1
            listen_port = {port}
            unix_socket_dir =
            auth_type = any
            pool_mode = transaction
            default_pool_size = 1
            """
        );
        string[] user = Environment.IsPrivilegedProcess ? ["-u", "postgres"] : [];
        await using var bouncer = new ConsoleProcess("/usr/sbin/pgbouncer", [.. user, settings]);
        await Expect.UntilAsync(() => bouncer.Log.Contains("process up", StringComparison.Ordinal), "PgBouncer", () => bouncer.Log);
        var pooled = $"postgres://test@127.0.0.1:{port}/chat";

        await using var one = new StoreContract(() => new PostgreSqlTrackerStore($"{pooled}?search_path=one"));
        await using var two = new StoreContract(() => new PostgreSqlTrackerStore($"{pooled}?options=-csearch_path%3Dtwo"));
        await Task.WhenAll(one.TextRoundTripsAsync(), two.ConcurrentNodesConvergeAsync());

        const string Schemas = "SELECT string_agg(schemaname, ' ' ORDER BY schemaname) FROM pg_tables WHERE tablename = 'presence_bans'";
        Assert.Equal("one two\npublic", await PostgresServer.PsqlAsync(pooled, "-c", Schemas, "-c", "SELECT current_schema()"));
    }

    [PostgresFact]
    public async Task A_role_that_cannot_create_tables_uses_those_from_the_printed_script()
    {
        var url = await server.CreateDatabaseAsync();
        await PostgresServer.ExecuteAsync(
            url,
            """CREATE ROLE "chat-node" LOGIN PASSWORD 'x'; REVOKE CREATE ON SCHEMA public FROM PUBLIC"""
        );
        var restricted = $"{url}?user=chat-node&password=x";
        Assert.Contains("presence-tracker schema", (await OpenAsync(restricted))?.Message, StringComparison.Ordinal);
        Assert.Contains("search_path", (await OpenAsync($"{restricted}&search_path=chat"))?.Message, StringComparison.Ordinal);

        var script = await ConsoleProcess.ExecuteAsync(HostProcessOptions.CurrentProgram, "schema", "--schema", "chat", "--role=chat-node");
        Assert.Equal(PostgreSqlTrackerStore.GetSchemaScript("chat", "chat-node"), script.TrimEnd());
        await PostgresServer.PsqlAsync(url, "-f", _folder.Write("presence.sql", script));

        await using var contract = new StoreContract(() => new PostgreSqlTrackerStore($"{restricted}&search_path=chat"));
        await contract.OnlyExpiredRowsAreDeletedAsync();
        await contract.AssertRejectedAsync("belongs to the cluster 'presence'", cluster: "staging");
    }

    [PostgresFact]
    public async Task Tables_without_a_cluster_name_are_used_only_if_they_are_empty_and_have_our_columns()
    {
        var url = await server.CreateDatabaseAsync();
        await using var contract = new StoreContract(() => new PostgreSqlTrackerStore(url));
        await contract.HeartbeatDatesOnlineRowsAsync();

        await PostgresServer.ExecuteAsync(url, "DELETE FROM presence_schema");
        await contract.AssertRejectedAsync("damaged");
        await PostgresServer.ExecuteAsync(
            url,
            "TRUNCATE presence_nodes, presence_last_seen; ALTER TABLE presence_bans RENAME until TO till"
        );
        await contract.AssertRejectedAsync("another application");
        await PostgresServer.ExecuteAsync(url, "ALTER TABLE presence_bans RENAME till TO until");

        await contract.ConcurrentNodesConvergeAsync();
    }

    [PostgresFact]
    public async Task The_manual_backs_up_and_restores_only_the_tables_of_one_store()
    {
        var url = await server.CreateDatabaseAsync();
        var commands = Regex.Matches(Repository.Read("docs", "guides", "storage.md"), "(pg_dump|psql) [^`]*backup.sql[^`]*");
        await PostgresServer.ExecuteAsync(
            url,
            "CREATE SCHEMA chat; CREATE TABLE presence_settings (a int); CREATE TABLE chat.presence_settings (a int)"
        );
        ITrackerStore inPublic = new PostgreSqlTrackerStore(url),
            inChat = new PostgreSqlTrackerStore($"{url}?search_path=chat");
        await Task.WhenAll(inPublic.OpenAsync("presence", default), inChat.OpenAsync("presence", default));

        foreach (var (schema, store, other) in new[] { ("public", inPublic, inChat), ("chat", inChat, inPublic) })
        {
            await store.MergeBansAsync([Ban with { Key = $"before {schema}" }], default);
            var saved = await store.ReadBansAsync(0, default);
            await RunAsync(commands[0].Value, schema);
            await store.MergeBansAsync([Ban], default);
            var untouched = await other.MergeBansAsync([Ban with { Key = $"after {schema}" }], default);
            await PostgresServer.ExecuteAsync(url, $"INSERT INTO {schema}.presence_settings VALUES (7)");

            await RunAsync(commands[1].Value, schema);

            await store.OpenAsync("presence", default);
            Assert.Equal(saved, await store.ReadBansAsync(0, default));
            Assert.Contains(untouched[0], await other.ReadBansAsync(0, default));
            Assert.Equal("7", await PostgresServer.PsqlAsync(url, "-c", $"TABLE {schema}.presence_settings"));
        }

        await Task.WhenAll(inPublic.CloseAsync(), inChat.CloseAsync());

        Task RunAsync(string command, string schema) =>
            ConsoleProcess.ExecuteAsync(
                "sh",
                "-c",
                $"cd '{_folder.FullName}' && "
                    + command.Replace("SCHEMA", schema, StringComparison.Ordinal).Replace("DATABASE", $"'{url}'", StringComparison.Ordinal)
            );
    }

    public void Dispose() => _folder.Dispose();

    /// <param name="cause">A part of the store's error; null if the connection must succeed.</param>
    private static async Task AssertSameAsPsqlAsync(string url, string? cause)
    {
        var ofPsql = await Record.ExceptionAsync(() => PostgresServer.PsqlAsync(url, "-c", "SELECT 1"));
        var ofStore = await OpenAsync(url);

        Assert.True((ofPsql is null) == (cause is null), $"psql: {ofPsql?.Message ?? "connects"}");
        if (cause is null)
            Assert.Null(ofStore);
        else
            Assert.Contains(cause, ofStore?.Message, StringComparison.Ordinal);
    }

    private static async Task<Exception?> OpenAsync(string url)
    {
        ITrackerStore store = new PostgreSqlTrackerStore(url);
        var error = await Record.ExceptionAsync(() => store.OpenAsync("presence", default));
        await store.CloseAsync();
        return error;
    }
}
