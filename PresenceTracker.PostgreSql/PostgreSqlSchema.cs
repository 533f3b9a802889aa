using System.Text;
using Npgsql;
using PresenceTracker.Storage;

namespace PresenceTracker.PostgreSql;

/// <summary>Creates or validates the tables in the connection's current schema.</summary>
internal static class PostgreSqlSchema
{
    private const int Version = 1;

    // "presence" in ASCII.
    private const long AdvisoryLock = 0x70726573656E6365;

    private const string ExistingTables = "SELECT tablename FROM pg_tables WHERE schemaname = current_schema() AND tablename = ANY($1)";

    // Finds out whether any data table has a row. It names every column, so that it fails if one is missing.
    private const string AnyRow = """
        SELECT 1 WHERE EXISTS (SELECT key, topic, topic_hash, stamp, until, reason, keep_until, unstamped_until FROM presence_bans)
            OR EXISTS (SELECT node, heartbeat FROM presence_nodes) OR EXISTS (SELECT key, rank, at, node FROM presence_last_seen)
        """;

    // Finds a table in which this role would see no rows, because it is not the owner and no policy applies to it.
    private const string HiddenTable = """
        SELECT tableowner FROM pg_tables AS t
        WHERE schemaname = current_schema() AND tablename = ANY($1) AND row_security_active(format('%I.%I', schemaname, tablename))
            AND NOT EXISTS (
                SELECT FROM pg_policies AS p, unnest(roles) AS role WHERE (p.schemaname, p.tablename) = (t.schemaname, t.tablename)
                    AND CASE role WHEN 'public' THEN true ELSE pg_has_role(role, 'USAGE') END)
        """;

    private static readonly string[] Names = ["presence_schema", "presence_bans", "presence_nodes", "presence_last_seen"];

    /// <inheritdoc cref="PostgreSqlTrackerStore.GetSchemaScript"/>
    public static string Script(string? schema, string? role)
    {
        var prefix = schema is null ? "" : $"{Quote(schema)}.";
        List<string> lines = [$"-- The tables of PresenceTracker, schema version {Version}. Leave them empty."];
        if (schema is not null)
            lines.Add($"CREATE SCHEMA IF NOT EXISTS {Quote(schema)};");
        lines.Add(Tables(prefix));
        if (role is not null)
            lines.Add(RevokeDefaultGrants(prefix));
        if (schema is not null && role is not null)
            lines.Add($"GRANT USAGE ON SCHEMA {Quote(schema)} TO {Quote(role)};");
        if (role is not null)
            lines.AddRange(Names.Select(table => $"GRANT SELECT, INSERT, UPDATE, DELETE ON {prefix}{table} TO {Quote(role)};"));

        return string.Join('\n', lines);

        static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
    }

    /// <returns>Whether the store is new.</returns>
    public static async Task<bool> OpenAsync(PostgreSqlTransaction transaction, string clusterName)
    {
        // Nodes that start together take turns.
        await transaction.ExecuteAsync("SELECT pg_advisory_xact_lock($1)", AdvisoryLock).ConfigureAwait(false);
        var tables = await transaction.QueryAsync(ExistingTables, row => row.GetString(0), [Names]).ConfigureAwait(false);
        if (tables.Count == 0)
            await CreateAsync(transaction).ConfigureAwait(false);
        else if (await HasIdentityAsync(transaction, tables, clusterName).ConfigureAwait(false))
            return false;

        var cluster = Encoding.UTF8.GetBytes(clusterName);
        await transaction.ExecuteAsync("INSERT INTO presence_schema VALUES ($1, $2)", Version, cluster).ConfigureAwait(false);
        return true;
    }

    // Text is stored as UTF-8 bytes, because the type text cannot hold NUL. A topic is hashed, because it can be too long for an index.
    private static string Tables(string prefix) =>
        $"""
            CREATE TABLE {prefix}presence_schema (version integer PRIMARY KEY, cluster bytea NOT NULL);
            CREATE TABLE {prefix}presence_bans (
                key bytea NOT NULL, topic bytea, topic_hash bytea NOT NULL, stamp bigint NOT NULL, until bigint NOT NULL,
                reason bytea NOT NULL, keep_until bigint NOT NULL, unstamped_until bigint NOT NULL, PRIMARY KEY (key, topic_hash));
            CREATE TABLE {prefix}presence_nodes (node bigint PRIMARY KEY, heartbeat bigint NOT NULL);
            CREATE TABLE {prefix}presence_last_seen (key bytea PRIMARY KEY, rank bigint NOT NULL, at bigint NOT NULL, node bigint NOT NULL);
            CREATE INDEX presence_last_seen_by_rank ON {prefix}presence_last_seen (node, rank);
            """;

    // Some databases grant every new table to a role that browsers use. Row-level security would stop it too, but makes pg_dump fail.
    // A login may make the backups, so it keeps SELECT. Browsers' roles are no logins, although a login can be their member.
    private static string RevokeDefaultGrants(string prefix)
    {
        var literalPrefix = prefix.Replace("'", "''", StringComparison.Ordinal);
        var tables = string.Join(", ", Names.Select(table => literalPrefix + table));
        return $"""
            DO $presence$ DECLARE other text; may_read boolean; BEGIN
                FOR other, may_read IN
                    SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
                        bool_or(privilege_type = 'SELECT') AND grantee IN (SELECT pg_roles.oid FROM pg_roles WHERE rolcanlogin)
                    FROM pg_class, aclexplode(relacl)
                    WHERE pg_class.oid = '{literalPrefix}presence_bans'::regclass AND grantee <> relowner GROUP BY grantee
                LOOP
                    EXECUTE 'REVOKE ALL ON {tables} FROM ' || other;
                    IF may_read THEN EXECUTE 'GRANT SELECT ON {tables} TO ' || other; END IF;
                END LOOP;
            END $presence$;
            """;
    }

    private static async Task CreateAsync(PostgreSqlTransaction transaction)
    {
        try
        {
            await transaction.ExecuteAsync(Tables(prefix: "") + RevokeDefaultGrants(prefix: "")).ConfigureAwait(false);
        }
        catch (PostgresException error)
            when (error.SqlState is PostgresErrorCodes.InsufficientPrivilege or PostgresErrorCodes.InvalidSchemaName)
        {
            var cause =
                error.SqlState == PostgresErrorCodes.InvalidSchemaName
                    ? "the search_path names no schema that exists and that the role may use"
                    : error.MessageText;
            throw new NpgsqlException(
                $"Failed to create the tables in the database '{transaction.Database}': {cause}. An administrator can create them with "
                    + "the script from 'presence-tracker schema' or PostgreSqlTrackerStore.GetSchemaScript."
            );
        }
    }

    /// <returns>Whether presence_schema has its row (version and cluster name). False for an administrator's new, empty tables.</returns>
    private static async Task<bool> HasIdentityAsync(PostgreSqlTransaction transaction, IReadOnlyList<string> tables, string clusterName)
    {
        var store = $"in the database '{transaction.Database}'";
        if (await transaction.QueryAsync(HiddenTable, row => row.GetString(0), [Names]).ConfigureAwait(false) is [var owner, ..])
        {
            throw new InvalidStoreException(
                $"The tables {store} have row-level security, which hides their rows from this node's role. Connect as their owner, "
                    + $"'{owner}', or grant that role to the node's role."
            );
        }

        try
        {
            var identities = tables.Contains("presence_schema")
                ? await transaction.QueryAsync("SELECT version, cluster FROM presence_schema", ReadIdentity).ConfigureAwait(false)
                : [];
            foreach (var identity in identities)
                StoreIdentity.Validate(store, identity, (Version, clusterName));
            if (
                tables.Count < Names.Length
                || (identities.Count == 0 && await transaction.QueryAsync(AnyRow, _ => true).ConfigureAwait(false) is not [])
            )
                throw Damaged();

            return identities.Count > 0;
        }
        catch (PostgresException error) when (error.SqlState == PostgresErrorCodes.UndefinedColumn)
        {
            throw Damaged(error);
        }

        static (long, string) ReadIdentity(NpgsqlDataReader row) => (row.GetInt64(0), row.GetText(1));

        InvalidStoreException Damaged(Exception? cause = null) =>
            new(
                $"The store {store} is damaged, or its tables ({string.Join(", ", tables)}) belong to another application. "
                    + "Restore it from a backup, or use another database or schema.",
                cause
            );
    }
}
