using System.Data.Common;
using System.Text;

namespace PresenceTracker.Storage;

/// <summary>Reads the rows of the SQLite and PostgreSQL stores. Both keep text as UTF-8 bytes, and times as UTC ticks.</summary>
internal static class SqlRows
{
    public static string GetText(this DbDataReader row, int column) => Encoding.UTF8.GetString(row.GetFieldValue<byte[]>(column));

    public static StoredBan ReadBan(DbDataReader row) =>
        new(
            Key: row.GetText(0),
            Topic: row.IsDBNull(1) ? null : row.GetText(1),
            Stamp: row.GetInt64(2),
            Until: row.GetInt64(3),
            Reason: row.GetText(4),
            KeepUntil: row.GetInt64(5),
            UnstampedUntil: row.GetInt64(6)
        );

    public static StoredLastSeen ReadLastSeen(DbDataReader row) =>
        new(Key: row.GetText(0), Rank: row.GetInt64(1), At: row.GetInt64(2), IsOnline: row.GetBoolean(3));
}
