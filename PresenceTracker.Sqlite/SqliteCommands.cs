using System.Text;
using Microsoft.Data.Sqlite;

namespace PresenceTracker.Sqlite;

/// <summary>Runs SQL with the positional parameters <c>$1</c>, <c>$2</c> and so on.</summary>
internal static class SqliteCommands
{
    /// <returns>The number of changed rows.</returns>
    public static int Execute(this SqliteConnection connection, string sql, params ReadOnlySpan<object> values)
    {
        using var command = Create(connection, sql, values);
        return command.ExecuteNonQuery();
    }

    public static List<T> Query<T>(
        this SqliteConnection connection,
        string sql,
        Func<SqliteDataReader, T> read,
        params ReadOnlySpan<object> values
    )
    {
        using var command = Create(connection, sql, values);
        using var reader = command.ExecuteReader();
        List<T> rows = [];
        while (reader.Read())
            rows.Add(read(reader));
        return rows;
    }

    private static SqliteCommand Create(SqliteConnection connection, string sql, ReadOnlySpan<object> values)
    {
        var command = connection.CreateCommand();
        command.CommandText = sql;
        // Strings are bound as UTF-8 blobs, because parts of SQLite and its driver end a text at the first NUL.
        foreach (var value in values)
            command.Parameters.AddWithValue(
                $"${command.Parameters.Count + 1}",
                value is string text ? Encoding.UTF8.GetBytes(text) : value
            );
        return command;
    }
}
