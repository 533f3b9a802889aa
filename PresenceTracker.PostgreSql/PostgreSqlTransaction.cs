using Npgsql;

namespace PresenceTracker.PostgreSql;

/// <summary>Runs SQL with positional parameters in one transaction.</summary>
internal sealed class PostgreSqlTransaction(NpgsqlConnection connection, CancellationToken cancellationToken)
{
    public string Database => connection.Database;

    public static async Task<T> RunAsync<T>(
        NpgsqlDataSource source,
        Func<PostgreSqlTransaction, Task<T>> work,
        CancellationToken cancellationToken
    )
    {
        await using var connection = await source.OpenConnectionAsync(cancellationToken);
        await using var transaction = await connection.BeginTransactionAsync(cancellationToken);
        var commands = new PostgreSqlTransaction(connection, cancellationToken);

        // A node that freezes or loses its network must not keep rows locked for the other nodes.
        await commands.ExecuteAsync("SET LOCAL idle_in_transaction_session_timeout = '10s'");
        var result = await work(commands);
        await transaction.CommitAsync(cancellationToken);
        return result;
    }

    /// <summary>Runs a single query, which needs no explicit transaction.</summary>
    public static async Task<IReadOnlyList<T>> QueryAsync<T>(
        NpgsqlDataSource source,
        string sql,
        Func<NpgsqlDataReader, T> read,
        object value,
        CancellationToken cancellationToken
    )
    {
        await using var connection = await source.OpenConnectionAsync(cancellationToken);
        return await new PostgreSqlTransaction(connection, cancellationToken).QueryAsync(sql, read, [value]);
    }

    /// <returns>The number of changed rows.</returns>
    public async Task<int> ExecuteAsync(string sql, params object[] values)
    {
        await using var command = Create(sql, values);
        return await command.ExecuteNonQueryAsync(cancellationToken);
    }

    public async Task<IReadOnlyList<T>> QueryAsync<T>(string sql, Func<NpgsqlDataReader, T> read, params object[] values)
    {
        await using var command = Create(sql, values);
        await using var reader = await command.ExecuteReaderAsync(cancellationToken);
        List<T> rows = [];
        while (await reader.ReadAsync(cancellationToken))
            rows.Add(read(reader));
        return rows;
    }

    private NpgsqlCommand Create(string sql, object[] values)
    {
        var command = new NpgsqlCommand(sql, connection);
        foreach (var value in values)
            command.Parameters.AddWithValue(value);
        return command;
    }
}
