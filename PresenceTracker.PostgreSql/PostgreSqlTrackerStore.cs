using System.Text;
using Npgsql;
using PresenceTracker.PostgreSql;
using static PresenceTracker.Storage.SqlRows;

namespace PresenceTracker;

/// <summary>
/// Keeps bans and last-seen times in a PostgreSQL database that all nodes share. Assign it to <see cref="PresenceTrackerOptions.Store"/>.
/// </summary>
public sealed class PostgreSqlTrackerStore : ITrackerStore
{
    private const int DeletesMax = 10_000;

    // Times are UTC ticks. A ban was decided at `stamp` and ends at `until`; its row stays until `keep_until` to cancel the bans that it
    // replaced. `unstamped_until` identifies an unstamped ban. In a last-seen row, `rank` is a time that orders the writes of a key,
    // and `node` is 0 if the key is offline. Otherwise the key is online there, and counts as seen until that node's latest heartbeat.
    private const string BanColumns = "key, topic, stamp, until, reason, keep_until, unstamped_until";
    private const string LastSeenColumns = "key, rank, greatest(at, heartbeat), node <> 0";

    private readonly PostgreSqlDatabase _database;

    /// <param name="connectionString">
    /// A URL such as <c>postgres://user:password@host/database</c>, or the keywords of Npgsql or libpq. The database must exist.
    /// </param>
    /// <exception cref="ArgumentException">The connection string is invalid.</exception>
    public PostgreSqlTrackerStore(string connectionString)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        _database = new PostgreSqlDatabase(PostgreSqlConnectionString.Parse(connectionString));
    }

    /// <param name="dataSource">
    /// Your application's data source, for example with a password provider. The store never closes it, but clears its pool when a
    /// connection breaks or leads to a standby.
    /// </param>
    public PostgreSqlTrackerStore(NpgsqlDataSource dataSource)
    {
        ArgumentNullException.ThrowIfNull(dataSource);
        _database = new PostgreSqlDatabase(dataSource);
    }

    bool ITrackerStore.IsShared => true;

    /// <summary>Returns the SQL that creates the store's tables, for a database in which the node's role may not create them.</summary>
    /// <param name="schema">The exact name of the schema, which the script creates if needed. Null for the current schema.</param>
    /// <param name="role">
    /// The exact name of the node's role, which gets the privileges that it needs. Other roles lose their default privileges,
    /// except that a login keeps SELECT. Null leaves all access rules to you.
    /// </param>
    /// <exception cref="ArgumentException">A name is empty.</exception>
    public static string GetSchemaScript(string? schema = null, string? role = null) =>
        schema is "" || role is ""
            ? throw new ArgumentException("The name must not be empty.", schema is "" ? nameof(schema) : nameof(role))
            : PostgreSqlSchema.Script(schema, role);

    Task ITrackerStore.OpenAsync(string clusterName, CancellationToken cancellationToken) =>
        _database.RunAsync(transaction => PostgreSqlSchema.OpenAsync(transaction, clusterName), cancellationToken);

    Task<IReadOnlyList<StoredBan>> ITrackerStore.ReadBansAsync(long since, CancellationToken cancellationToken)
    {
        const string Sql = $"SELECT {BanColumns} FROM presence_bans WHERE greatest(stamp, keep_until) >= $1";
        return _database.RunAsync(transaction => transaction.QueryAsync(Sql, ReadBan, since), cancellationToken);
    }

    Task<IReadOnlyList<StoredBan>> ITrackerStore.MergeBansAsync(IReadOnlyList<StoredBan> bans, CancellationToken cancellationToken)
    {
        // The later decision wins. The other columns only break ties, so that the order of writes does not matter. ORDER BY key, topic
        // makes all nodes lock rows in the same order, so that they cannot deadlock.
        const string Sql = $"""
            INSERT INTO presence_bans AS kept ({BanColumns}, topic_hash)
            SELECT *, coalesce(sha256(topic), '') FROM unnest($1, $2, $3, $4, $5, $6, $7) AS given ({BanColumns}) ORDER BY key, topic
            ON CONFLICT (key, topic_hash) DO UPDATE SET
                keep_until = greatest(kept.keep_until, excluded.keep_until),
                (stamp, until, unstamped_until, reason) = (
                    VALUES (kept.stamp, kept.until, kept.unstamped_until, kept.reason),
                        (excluded.stamp, excluded.until, excluded.unstamped_until, excluded.reason)
                    ORDER BY 1 DESC, 2 DESC, 3 DESC, 4 DESC LIMIT 1)
            RETURNING {BanColumns}
            """;
        object[] columns =
        [
            bans.Select(ban => BytesOf(ban.Key)).ToArray(),
            bans.Select(ban => ban.Topic is null ? null : BytesOf(ban.Topic)).ToArray(),
            bans.Select(ban => ban.Stamp).ToArray(),
            bans.Select(ban => ban.Until).ToArray(),
            bans.Select(ban => BytesOf(ban.Reason)).ToArray(),
            bans.Select(ban => ban.KeepUntil).ToArray(),
            bans.Select(ban => ban.UnstampedUntil).ToArray(),
        ];
        return _database.RunAsync(transaction => transaction.QueryAsync(Sql, ReadBan, columns), cancellationToken);
    }

    Task<IReadOnlyList<StoredLastSeen>> ITrackerStore.ReadLastSeenAsync(IReadOnlyList<string> keys, CancellationToken cancellationToken)
    {
        const string Sql = $"SELECT {LastSeenColumns} FROM presence_last_seen LEFT JOIN presence_nodes USING (node) WHERE key = ANY($1)";
        object[] values = [keys.Select(BytesOf).ToArray()];
        return _database.RunAsync(transaction => transaction.QueryAsync(Sql, ReadLastSeen, values), cancellationToken);
    }

    Task<IReadOnlyList<StoredLastSeen>> ITrackerStore.ReadRecentLastSeenAsync(int count, CancellationToken cancellationToken)
    {
        // Almost all rows have the node 0, which misleads the planner. Ordered, limited subqueries keep it from scanning the table.
        const string Sql = $"""
            (SELECT key, rank, at, false FROM presence_last_seen WHERE node = 0 ORDER BY rank DESC LIMIT $1)
            UNION ALL
            (SELECT {LastSeenColumns} FROM (SELECT * FROM presence_nodes ORDER BY heartbeat DESC) n,
                LATERAL (SELECT key, rank, at FROM presence_last_seen WHERE node = n.node ORDER BY rank DESC LIMIT $1) online
                ORDER BY heartbeat DESC LIMIT $1)
            """;
        return _database.RunAsync(transaction => transaction.QueryAsync(Sql, ReadLastSeen, count), cancellationToken);
    }

    Task ITrackerStore.MergeLastSeenAsync(
        long node,
        long heartbeat,
        IReadOnlyList<StoredLastSeen> rows,
        CancellationToken cancellationToken
    )
    {
        // A node always replaces its own online row. Otherwise the higher rank wins. On a tie, an erasure (at = 0) wins.
        const string Sql = """
            WITH heartbeat AS (
                INSERT INTO presence_nodes AS kept VALUES ($1, $2)
                ON CONFLICT (node) DO UPDATE SET heartbeat = greatest(kept.heartbeat, $2))
            INSERT INTO presence_last_seen AS kept (key, rank, at, node) SELECT * FROM unnest($3, $4, $5, $6) ORDER BY 1
            ON CONFLICT (key) DO UPDATE SET rank = excluded.rank, at = excluded.at, node = excluded.node
            WHERE kept.node = $1 OR (excluded.rank, excluded.at = 0, excluded.at) > (kept.rank, kept.at = 0, kept.at)
            """;
        object[] values =
        [
            node,
            heartbeat,
            rows.Select(row => BytesOf(row.Key)).ToArray(),
            rows.Select(row => row.Rank).ToArray(),
            rows.Select(row => row.At).ToArray(),
            rows.Select(row => row.IsOnline ? node : 0).ToArray(),
        ];
        return _database.RunAsync(transaction => transaction.ExecuteAsync(Sql, values), cancellationToken);
    }

    Task<bool> ITrackerStore.DeleteExpiredAsync(long before, CancellationToken cancellationToken)
    {
        // Returns true after a full batch, because more may remain. SKIP LOCKED avoids waiting for writers and other nodes' cleanups.
        const string Times = """
            DELETE FROM presence_last_seen WHERE key = ANY(ARRAY(
                SELECT key FROM (SELECT 0 AS node UNION ALL SELECT node FROM presence_nodes WHERE heartbeat < $1) n, LATERAL (
                    SELECT key FROM presence_last_seen WHERE node = n.node AND rank < $1 AND at < $1
                    ORDER BY rank LIMIT $2 FOR UPDATE SKIP LOCKED) expired
                LIMIT $2))
            """;
        const string Nodes = """
            DELETE FROM presence_nodes WHERE node IN (
                SELECT node FROM presence_nodes n
                WHERE heartbeat < $1 AND (SELECT min(rank) FROM presence_last_seen WHERE node = n.node) IS NULL
                LIMIT $2 FOR UPDATE SKIP LOCKED)
            """;
        const string Bans = """
            DELETE FROM presence_bans WHERE (key, topic_hash) IN (
                SELECT key, topic_hash FROM presence_bans WHERE greatest(stamp, keep_until) < $1 LIMIT $2 FOR UPDATE SKIP LOCKED)
            """;
        return _database.RunAsync(DeleteAsync, cancellationToken);

        async Task<bool> DeleteAsync(PostgreSqlTransaction transaction)
        {
            var deleted = 0;
            foreach (var sql in (string[])[Times, Nodes, Bans])
                deleted += await transaction.ExecuteAsync(sql, before, DeletesMax).ConfigureAwait(false);
            return deleted >= DeletesMax;
        }
    }

    Task ITrackerStore.CloseAsync()
    {
        _database.Close();
        return Task.CompletedTask;
    }

    private static byte[] BytesOf(string text) => Encoding.UTF8.GetBytes(text);
}
