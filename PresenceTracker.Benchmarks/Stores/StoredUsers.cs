using System.Data.Common;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace PresenceTracker.Benchmarks.Stores;

/// <summary>A temporary SQLite file or PostgreSQL schema with the last-seen times of numbered users.</summary>
internal sealed class StoredUsers : IAsyncDisposable
{
    private const int FirstNumber = 100_000_000;

    private readonly string _name = $"benchmark_{Guid.NewGuid():N}";
    private readonly bool _isSqlite;
    private int _count;

    private StoredUsers(string? postgres)
    {
        _isSqlite = postgres is null;
        ConnectionString = _isSqlite ? $"Data Source={Path.Combine(Path.GetTempPath(), _name)}" : $"{postgres};Search Path={_name}";
    }

    public string Provider => _isSqlite ? "SQLite" : "PostgreSQL";

    public string ConnectionString { get; }

    /// <summary>Yields an empty store of each available provider, and deletes it afterwards.</summary>
    public static async IAsyncEnumerable<StoredUsers> OfEachProvider()
    {
        foreach (var postgres in new[] { null, Environment.GetEnvironmentVariable("BENCHMARK_POSTGRES") }.Distinct())
        {
            await using var users = new StoredUsers(postgres);
            if (!users._isSqlite)
                await users.ExecuteAsync($"CREATE SCHEMA {users._name}");
            ITrackerStore store = users._isSqlite
                ? new SqliteTrackerStore(users.ConnectionString)
                : new PostgreSqlTrackerStore(users.ConnectionString);
            await store.OpenAsync("presence", CancellationToken.None);
            await store.CloseAsync();
            yield return users;
        }
    }

    public static string KeyOf(int user) => $"user:{FirstNumber + user}";

    public async Task GrowAsync(int count)
    {
        var yesterday = DateTimeOffset.UtcNow.AddDays(-1).UtcTicks;
        var insert =
            $"INSERT INTO presence_last_seen SELECT CAST('user:' || ({FirstNumber} + i) AS {(_isSqlite ? "blob" : "bytea")}), "
            + $"{yesterday} + i, {yesterday} + i, 0";
        await ExecuteAsync(
            _isSqlite
                ? $"WITH RECURSIVE n (i) AS (SELECT {_count} UNION ALL SELECT i + 1 FROM n LIMIT {count - _count}) {insert} FROM n"
                : $"{insert} FROM generate_series({_count}, {count - 1}) i"
        );

        // Otherwise autovacuum would run during the measurement.
        if (!_isSqlite)
            await ExecuteAsync("VACUUM ANALYZE presence_last_seen");
        _count = count;
    }

    public async ValueTask DisposeAsync()
    {
        if (_isSqlite)
            Array.ForEach(Directory.GetFiles(Path.GetTempPath(), _name + "*"), File.Delete);
        else
            await ExecuteAsync($"DROP SCHEMA {_name} CASCADE");
    }

    private async Task ExecuteAsync(string sql)
    {
        var unpooled = ConnectionString + ";Pooling=false";
        await using DbConnection connection = _isSqlite ? new SqliteConnection(unpooled) : new NpgsqlConnection(unpooled);
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        (command.CommandText, command.CommandTimeout) = (sql, 0);
        await command.ExecuteNonQueryAsync();
    }
}
