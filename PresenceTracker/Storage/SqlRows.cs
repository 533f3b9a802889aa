using System.Data.Common;
using System.Text;

namespace PresenceTracker.Storage;

/// <summary>Reads the rows of the SQLite and PostgreSQL stores. Both keep text as UTF-8 bytes, and times as UTC ticks.</summary>
internal static class SqlRows
{
    public static string GetText(this DbDataReader row, int column) => Encoding.UTF8.GetString(row.GetFieldValue<byte[]>(column));

    // `stamp` is when the ban or unban was decided, and `until` is when the ban ends. `keep_until` is the highest `until` that the row ever
    // had, so that it outlives the bans that it replaced. `unstamped_until` identifies a ban that was listed without a stamp.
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

    // `at` is the last-seen time, or 0 if it was erased. For a key that is stored as online, the query raises it to the latest heartbeat of
    // the key's node. `rank` is a time that only orders the writes of one key.
    public static StoredLastSeen ReadLastSeen(DbDataReader row) =>
        new(Key: row.GetText(0), Rank: row.GetInt64(1), At: row.GetInt64(2), IsOnline: row.GetBoolean(3));
}
