using Microsoft.Data.Sqlite;
using PresenceTracker.Storage;

namespace PresenceTracker.Sqlite;

/// <summary>Creates the tables in an empty file, and validates any other file before anything is written to it.</summary>
internal static class SqliteSchema
{
    private const int Version = 1;
    private const int PageBytesMin = 512;

    // Startup time must not grow with the number of users. In a larger file, SQLite detects damage in the pages that it reads.
    private const long FullCheckBytesMax = 32 * 1024 * 1024;

    // Text is stored as UTF-8 bytes, because parts of SQLite and its driver end a text at the first NUL.
    private const string Tables = """
        CREATE TABLE presence_schema (version INTEGER NOT NULL, cluster BLOB NOT NULL) STRICT;
        CREATE TABLE presence_bans (
            key BLOB NOT NULL, all_topics INTEGER NOT NULL, topic BLOB NOT NULL, stamp INTEGER NOT NULL, until INTEGER NOT NULL,
            reason BLOB NOT NULL, keep_until INTEGER NOT NULL, unstamped_until INTEGER NOT NULL,
            PRIMARY KEY (key, all_topics, topic)) STRICT;
        CREATE TABLE presence_nodes (node INTEGER PRIMARY KEY, heartbeat INTEGER NOT NULL) STRICT;
        CREATE INDEX presence_nodes_by_heartbeat ON presence_nodes (heartbeat);
        CREATE TABLE presence_last_seen (
            key BLOB PRIMARY KEY, rank INTEGER NOT NULL, at INTEGER NOT NULL, node INTEGER NOT NULL) STRICT, WITHOUT ROWID;
        CREATE INDEX presence_last_seen_by_rank ON presence_last_seen (node, rank, at);
        INSERT INTO presence_schema VALUES ($1, $2);
        """;

    public static void Open(string connectionString, string clusterName)
    {
        var settings = new SqliteConnectionStringBuilder(connectionString) { Pooling = false };
        var file = new FileInfo(settings.DataSource);
        if (file is { Exists: true, Length: > 0 })
            Inspect(file, clusterName);

        using var connection = new SqliteConnection(settings.ConnectionString);
        connection.Open();
        connection.Execute("PRAGMA journal_mode = WAL");

        // The transaction takes the write lock, so only one of several starting nodes finds the file empty.
        using var transaction = connection.BeginTransaction();
        if (!HasValidSchema(connection, clusterName))
            connection.Execute(Tables, Version, clusterName);
        transaction.Commit();
    }

    /// <returns>False if the database is empty.</returns>
    public static bool Validate(SqliteConnection connection, string clusterName)
    {
        if (!HasValidSchema(connection, clusterName))
            return false;

        var needsFullCheck = new FileInfo(connection.DataSource).Length <= FullCheckBytesMax;
        if (needsFullCheck && connection.Query("PRAGMA quick_check(1)", row => row.GetString(0)) is not ["ok"])
            throw Damaged(connection.DataSource);
        return true;
    }

    public static InvalidStoreException Damaged(string path, Exception? cause = null) =>
        new($"The store {path} is damaged or is not a SQLite database. Restore it from a backup, or use another file.", cause);

    private static void Inspect(FileInfo file, string clusterName)
    {
        file = (FileInfo?)file.ResolveLinkTarget(returnFinalTarget: true) ?? file;

        // SQLite would take a very short file for an empty one.
        if (file is { Exists: true, Length: > 0 and < PageBytesMin })
            throw Damaged(file.FullName);

        // Closing a writable connection would copy an existing write-ahead log into the file. A read-only one would leave a new log behind.
        var mode = File.Exists(file.FullName + "-wal") ? SqliteOpenMode.ReadOnly : SqliteOpenMode.ReadWrite;
        var settings = new SqliteConnectionStringBuilder
        {
            DataSource = file.FullName,
            Mode = mode,
            Pooling = false,
        };
        using var connection = new SqliteConnection(settings.ConnectionString);
        connection.Open();
        Validate(connection, clusterName);
    }

    /// <returns>False if the database is empty.</returns>
    private static bool HasValidSchema(SqliteConnection connection, string clusterName)
    {
        var path = connection.DataSource;
        var tables = connection.Query("SELECT name FROM sqlite_schema WHERE type = 'table'", row => row.GetString(0));
        if (tables.Count == 0)
            return false;
        if (!tables.Contains("presence_schema"))
            throw new InvalidStoreException($"The file {path} is the database of another application. Give the store a file of its own.");

        var identities = connection.Query("SELECT version, cluster FROM presence_schema", row => (row.GetInt64(0), row.GetText(1)));
        if (identities is not [var identity])
            throw Damaged(path);

        StoreIdentity.Validate(path, identity, (Version, clusterName));
        return tables.Intersect(["presence_bans", "presence_nodes", "presence_last_seen"]).Count() == 3 ? true : throw Damaged(path);
    }
}
