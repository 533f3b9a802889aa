using System.Text;

namespace PresenceTracker.PostgreSql;

/// <summary>Creates or validates the tables in the connection's current schema.</summary>
internal static class PostgreSqlSchema
{
    private const int Version = 1;

    // "presence" in ASCII.
    private const long AdvisoryLock = 0x70726573656E6365;

    // Text is stored as UTF-8 bytes, because the type text cannot hold NUL. A topic is hashed, because it can be too long for an index.
    private const string Tables = """
        CREATE TABLE presence_schema (version integer PRIMARY KEY, cluster bytea NOT NULL);
        CREATE TABLE presence_bans (
            key bytea NOT NULL, topic bytea, topic_hash bytea NOT NULL, stamp bigint NOT NULL, until bigint NOT NULL,
            reason bytea NOT NULL, keep_until bigint NOT NULL, unstamped_until bigint NOT NULL, PRIMARY KEY (key, topic_hash));
        CREATE TABLE presence_nodes (node bigint PRIMARY KEY, heartbeat bigint NOT NULL);
        CREATE TABLE presence_last_seen (key bytea PRIMARY KEY, rank bigint NOT NULL, at bigint NOT NULL, node bigint NOT NULL);
        CREATE INDEX presence_last_seen_by_rank ON presence_last_seen (node, rank);
        """;

    private static readonly string[] Names = ["presence_schema", "presence_bans", "presence_nodes", "presence_last_seen"];

    /// <returns>Whether the tables were created.</returns>
    public static async Task<bool> OpenAsync(PostgreSqlTransaction transaction, string clusterName)
    {
        // Nodes that start together take turns.
        await transaction.ExecuteAsync("SELECT pg_advisory_xact_lock($1)", AdvisoryLock);
        var tables = await transaction.QueryAsync(
            "SELECT tablename FROM pg_tables WHERE schemaname = current_schema() AND tablename = ANY($1)",
            row => row.GetString(0),
            [Names]
        );
        if (tables.Count == 0)
        {
            await transaction.ExecuteAsync(Tables);
            await transaction.ExecuteAsync("INSERT INTO presence_schema VALUES ($1, $2)", Version, Encoding.UTF8.GetBytes(clusterName));
            return true;
        }

        var store = $"in the database '{transaction.Database}'";
        var identities = tables.Contains("presence_schema")
            ? await transaction.QueryAsync("SELECT version, cluster FROM presence_schema", row =>
                (row.GetInt64(0), Encoding.UTF8.GetString(row.GetFieldValue<byte[]>(1)))
            )
            : [];
        foreach (var identity in identities)
            StoreIdentity.Validate(store, identity, (Version, clusterName));
        if (identities.Count == 0 || tables.Count < Names.Length)
        {
            throw new InvalidStoreException(
                $"The store {store} is damaged, or its tables ({string.Join(", ", tables)}) belong to another application. "
                    + "Restore it from a backup, or use another database or schema."
            );
        }

        return false;
    }
}
