using System.Text;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Storage;

/// <summary>Validates what a store returns. Peers would reject every page that contains a row outside the protocol's limits.</summary>
internal static class StoredRows
{
    public static StoredBan Validated(StoredBan row) =>
        Fits(row.Key, BanKey.KeyBytesMax)
        && Fits(row.Topic ?? "", WireLimits.MetaBytesMax)
        && Fits(row.Reason, WireLimits.MetaBytesMax)
        && AreTimes(row.Stamp, row.Until, row.KeepUntil, row.UnstampedUntil)
            ? row
            : throw Damaged("ban", row.Key);

    public static StoredLastSeen Validated(StoredLastSeen row) =>
        Fits(row.Key, WireLimits.KeyBytesMax) && AreTimes(row.Rank, row.At) ? row : throw Damaged("last-seen time", row.Key);

    private static bool Fits(string text, int bytesMax) => Encoding.UTF8.GetByteCount(text) <= bytesMax;

    private static bool AreTimes(params ReadOnlySpan<long> times) => !times.ContainsAnyExceptInRange(0, UtcTicks.Max);

    private static InvalidStoreException Damaged(string what, string key) =>
        new($"The stored {what} of '{LogText.Escape(key)}' has an invalid time, or text that is too long. Correct or delete that row.");
}
