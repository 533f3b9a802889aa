using Microsoft.Data.Sqlite;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>The table of "Keep a chat history" in a SQLite file. Its IDs are too large for a JavaScript number.</summary>
internal sealed class ChatHistoryDatabase
{
    public ChatHistoryDatabase(string folder)
    {
        ConnectionString = $"Data Source={Path.Combine(folder, "chat.db")}";
        Query("PRAGMA journal_mode = WAL");
        Query("CREATE TABLE Lines (Id INTEGER PRIMARY KEY, Room TEXT, Author TEXT, Text TEXT, Sender TEXT, ClientId TEXT)");
        Query("CREATE UNIQUE INDEX LinesByClientId ON Lines (Room, Sender, ClientId)");
        Query("INSERT INTO Lines VALUES (1 << 60, '', '', '', '', '')");
    }

    public string ConnectionString { get; }

    public int Count => Query("SELECT Text FROM Lines WHERE Room <> ''").Count;

    public List<string> LinesOf(string room) => Query("SELECT Author || ': ' || Text FROM Lines WHERE Room = $room ORDER BY Id", room);

    private List<string> Query(string sql, string room = "")
    {
        using var connection = new SqliteConnection(ConnectionString);
        connection.Open();
        using var command = new SqliteCommand(sql, connection) { Parameters = { new("$room", room) } };
        using var rows = command.ExecuteReader();
        List<string> values = [];
        while (rows.Read())
            values.Add(rows.GetString(0));
        return values;
    }
}
