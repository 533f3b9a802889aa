using System.Text;
using Microsoft.Data.Sqlite;
using PresenceTracker.Sqlite;
using static PresenceTracker.Storage.SqlRows;
using static SQLitePCL.raw;

namespace PresenceTracker;

/// <summary>
/// Keeps bans and last-seen times in a SQLite file on a local disk. Assign it to <see cref="PresenceTrackerOptions.Store"/>.
/// </summary>
public sealed class SqliteTrackerStore : ITrackerStore
{
    private const int DeletesMax = 10_000;

    // Times are UTC ticks. A ban's stamp is when it was decided, and keep_until is how long the row must remain to cancel earlier bans.
    // A last-seen row has the time (at) and a rank that orders the writes of its key. Its node is the process on which the key is online,
    // or 0. An online key counts as seen at that node's last heartbeat, which dates it after a crash. SqlRows reads these columns.
    private const string BanColumns = "key, iif(all_topics, NULL, topic), stamp, until, reason, keep_until, unstamped_until";
    private const string LastSeenColumns = "key, rank, max(at, coalesce(heartbeat, 0)), node <> 0";

    // A call keeps its slot after a timeout, so that a hanging disk cannot block ever more threads.
    private readonly SemaphoreSlim _threads = new(5);
    private readonly string _path;
    private readonly string _connectionString;

    /// <param name="connectionString">
    /// A path, a <c>sqlite:</c> or <c>file:</c> URL, or <c>Data Source=presence.db</c>. A relative path starts at the working directory,
    /// or at the application's folder in a Windows service. The node creates the file, but not its folder.
    /// </param>
    /// <exception cref="ArgumentException">The text does not name a writable file.</exception>
    public SqliteTrackerStore(string connectionString)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        var settings = SqliteConnectionString.Parse(connectionString);
        (_path, _connectionString) = (settings.DataSource, settings.ConnectionString);
    }

    bool ITrackerStore.IsShared => false;

    Task ITrackerStore.OpenAsync(string clusterName, CancellationToken cancellationToken) =>
        RunAsync(
            () =>
            {
                // The file may have been replaced since these connections were opened.
                CloseConnections();
                try
                {
                    SqliteSchema.Open(_connectionString, clusterName);
                }
                catch (SqliteException error) when (IsDiskFull(error))
                {
                    // An intact file can still be read. Each write reports the full disk.
                    using var connection = OpenWithoutLogIndex();
                    if (!SqliteSchema.Validate(connection, clusterName))
                        throw;
                }

                return true;
            },
            cancellationToken
        );

    Task<IReadOnlyList<StoredBan>> ITrackerStore.ReadBansAsync(long since, CancellationToken cancellationToken) =>
        QueryAsync($"SELECT {BanColumns} FROM presence_bans WHERE max(stamp, keep_until) >= $1", ReadBan, since, cancellationToken);

    Task<IReadOnlyList<StoredBan>> ITrackerStore.MergeBansAsync(IReadOnlyList<StoredBan> bans, CancellationToken cancellationToken) =>
        WriteAsync<IReadOnlyList<StoredBan>>(connection => [.. bans.Select(ban => Merge(connection, ban))], cancellationToken);

    Task<IReadOnlyList<StoredLastSeen>> ITrackerStore.ReadLastSeenAsync(IReadOnlyList<string> keys, CancellationToken cancellationToken)
    {
        // One parameter for each key would take quadratic time to bind.
        const string Sql = $"""
            SELECT {LastSeenColumns} FROM presence_last_seen LEFT JOIN presence_nodes USING (node)
            WHERE key IN (SELECT unhex(value) FROM json_each(CAST($1 AS TEXT)))
            """;
        var list = $"[{string.Join(',', keys.Select(key => $"\"{Convert.ToHexString(Encoding.UTF8.GetBytes(key))}\""))}]";
        return QueryAsync(Sql, ReadLastSeen, list, cancellationToken);
    }

    Task<IReadOnlyList<StoredLastSeen>> ITrackerStore.ReadRecentLastSeenAsync(int count, CancellationToken cancellationToken)
    {
        // CROSS JOIN makes SQLite start from the nodes instead of scanning all keys.
        const string Sql = $"""
            SELECT * FROM (SELECT key, rank, at, 0 FROM presence_last_seen WHERE node = 0 ORDER BY rank DESC LIMIT $1)
            UNION ALL
            SELECT * FROM (
                SELECT {LastSeenColumns} FROM presence_nodes CROSS JOIN presence_last_seen USING (node) ORDER BY heartbeat DESC LIMIT $1)
            """;
        return QueryAsync(Sql, ReadLastSeen, count, cancellationToken);
    }

    Task ITrackerStore.MergeLastSeenAsync(
        long node,
        long heartbeat,
        IReadOnlyList<StoredLastSeen> rows,
        CancellationToken cancellationToken
    )
    {
        const string Sql = "INSERT INTO presence_nodes VALUES ($1, $2) ON CONFLICT DO UPDATE SET heartbeat = max(heartbeat, $2)";
        return WriteAsync(Write, cancellationToken);

        int Write(SqliteConnection connection)
        {
            Merge(connection, node, rows);
            return connection.Execute(Sql, node, heartbeat);
        }
    }

    Task<bool> ITrackerStore.DeleteExpiredAsync(long before, CancellationToken cancellationToken)
    {
        const string Sql = """
            DELETE FROM presence_last_seen WHERE key IN (
                SELECT key FROM presence_last_seen
                WHERE node IN (SELECT 0 UNION ALL SELECT node FROM presence_nodes WHERE heartbeat < $1) AND rank < $1 AND at < $1 LIMIT $2);
            DELETE FROM presence_nodes AS n WHERE heartbeat < $1 AND NOT EXISTS (SELECT 1 FROM presence_last_seen WHERE node = n.node);
            DELETE FROM presence_bans WHERE rowid IN (SELECT rowid FROM presence_bans WHERE max(stamp, keep_until) < $1 LIMIT $2);
            """;
        // Returns true after a full batch, because more expired rows may remain.
        return WriteAsync(connection => connection.Execute(Sql, before, DeletesMax) >= DeletesMax, cancellationToken);
    }

    Task ITrackerStore.CloseAsync() => Task.Run(CloseConnections);

    // The later decision wins. The other columns only break ties, so that the order of writes does not matter.
    private static StoredBan Merge(SqliteConnection connection, StoredBan ban)
    {
        const string Sql = $"""
            INSERT INTO presence_bans (key, all_topics, topic, stamp, until, reason, keep_until, unstamped_until)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
            ON CONFLICT DO UPDATE SET stamp = $4, until = $5, reason = $6, unstamped_until = $8
            WHERE ($4, $5, $8, $6) > (stamp, until, unstamped_until, reason);
            UPDATE presence_bans SET keep_until = max(keep_until, $7) WHERE (key, all_topics, topic) = ($1, $2, $3) RETURNING {BanColumns};
            """;
        var (key, topic, stamp, until, reason, keepUntil, unstampedUntil) = ban;
        return connection.Query(Sql, ReadBan, key, topic is null, topic ?? "", stamp, until, reason, keepUntil, unstampedUntil).Single();
    }

    // A node always replaces its own online row. Otherwise the higher rank wins. On a tie, an erasure (at = 0) wins. Values are bound
    // directly, because this runs for every join and leave, and SqliteCommand looks up and boxes each parameter for each row.
    private static void Merge(SqliteConnection connection, long node, IReadOnlyList<StoredLastSeen> rows)
    {
        const string Sql = """
            INSERT INTO presence_last_seen (key, rank, at, node) VALUES ($1, $2, $3, $4)
            ON CONFLICT DO UPDATE SET rank = $2, at = $3, node = $4 WHERE node = $5 OR ($2, $3 = 0, $3) > (rank, at = 0, at)
            """;
        Check(sqlite3_prepare_v2(connection.Handle, Sql, out var statement));
        using (statement)
        {
            Check(sqlite3_bind_int64(statement, 5, node));
            foreach (var row in rows)
            {
                Check(sqlite3_bind_blob(statement, 1, Encoding.UTF8.GetBytes(row.Key)));
                Check(sqlite3_bind_int64(statement, 2, row.Rank));
                Check(sqlite3_bind_int64(statement, 3, row.At));
                Check(sqlite3_bind_int64(statement, 4, row.IsOnline ? node : 0));
                Check(sqlite3_step(statement));
                Check(sqlite3_reset(statement));
            }
        }

        void Check(int result) => SqliteException.ThrowExceptionForRC(result, connection.Handle);
    }

    private Task<IReadOnlyList<T>> QueryAsync<T>(
        string sql,
        Func<SqliteDataReader, T> read,
        object value,
        CancellationToken cancellationToken
    ) =>
        RunAsync<IReadOnlyList<T>>(
            () =>
            {
                try
                {
                    using var connection = new SqliteConnection(_connectionString);
                    connection.Open();
                    return connection.Query(sql, read, value);
                }
                catch (SqliteException error) when (IsDiskFull(error))
                {
                    using var connection = OpenWithoutLogIndex();
                    return connection.Query(sql, read, value);
                }
            },
            cancellationToken
        );

    private Task<T> WriteAsync<T>(Func<SqliteConnection, T> write, CancellationToken cancellationToken) =>
        RunAsync(
            () =>
            {
                // A pooled connection would keep writing to a deleted file.
                if (!File.Exists(_path))
                    throw new FileNotFoundException($"The store {_path} has been deleted.");

                using var connection = new SqliteConnection(_connectionString);
                connection.Open();

                // An acknowledged ban must survive a power failure. Up to 128 MiB, a large batch writes each page only once.
                connection.Execute("PRAGMA synchronous = FULL; PRAGMA cache_size = -131072");
                using var transaction = connection.BeginTransaction();
                var result = write(connection);
                transaction.Commit();
                connection.Execute("PRAGMA cache_size = -2048");
                return result;
            },
            cancellationToken
        );

    // SQLite has no asynchronous I/O.
    private async Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellationToken)
    {
        await _threads.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return await Task.Run(work, cancellationToken).ConfigureAwait(false);
        }
        catch (SqliteException error) when (error.SqliteErrorCode is SQLITE_CORRUPT or SQLITE_NOTADB)
        {
            throw SqliteSchema.Damaged(_path, error);
        }
        catch (SqliteException error) when (IsDiskFull(error))
        {
            throw new IOException($"The disk of the store {_path} is full.", error);
        }
        catch (SqliteException error) when (error.SqliteErrorCode is SQLITE_IOERR)
        {
            throw new IOException(
                $"Failed to read or write the store {_path} (SQLite error {error.SqliteExtendedErrorCode}). "
                    + "Check the disk, its quota and the limit on file sizes. The disk must be local.",
                error
            );
        }
        catch (SqliteException error) when (error.SqliteErrorCode is SQLITE_CANTOPEN or SQLITE_READONLY)
        {
            throw new InvalidStoreException(
                $"Failed to open the store {_path}. Check that it is a file, that its folder exists, and that both are writable.",
                error
            );
        }
        finally
        {
            _threads.Release();
        }
    }

    // SQLite reports an I/O error if there is no room for the index of its write-ahead log.
    private bool IsDiskFull(SqliteException error)
    {
        const long FreeBytesMin = 64 * 1024;
        try
        {
            var code = error.SqliteErrorCode;
            return code is SQLITE_FULL
                || (code is SQLITE_IOERR && new DriveInfo(Path.GetDirectoryName(_path)!).AvailableFreeSpace < FreeBytesMin);
        }
        catch (Exception unknown) when (unknown is IOException or ArgumentException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    // With an exclusive lock, SQLite keeps that index in memory, so reading needs no room on the disk.
    private SqliteConnection OpenWithoutLogIndex()
    {
        CloseConnections();
        var connection = new SqliteConnection(new SqliteConnectionStringBuilder(_connectionString) { Pooling = false }.ConnectionString);
        try
        {
            connection.Open();
            connection.Execute("PRAGMA locking_mode = EXCLUSIVE");
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private void CloseConnections()
    {
        using var connection = new SqliteConnection(_connectionString);
        SqliteConnection.ClearPool(connection);
    }
}
