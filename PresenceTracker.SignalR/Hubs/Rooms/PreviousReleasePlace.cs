using System.Text.Json;
using System.Text.Json.Nodes;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// A server of 0.13 stores a member's place in its meta, as <c>"presence_order":[joinedAt,revision]</c> with Unix milliseconds. Reading it
/// keeps the order of a room, and so its host, through a rolling upgrade.
/// </summary>
internal static class PreviousReleasePlace
{
    private const string Field = "presence_order";

    /// <param name="meta">Loses the field, if it has a valid one.</param>
    /// <returns>The default if the meta has no such field.</returns>
    public static RoomPlace TakeFrom(ref Meta meta)
    {
        if (
            meta.Utf8.Span.IndexOf("\"presence_order\":["u8) < 0
            || JsonNode.Parse(meta.Utf8.Span) is not JsonObject json
            || json[Field] is not JsonArray { Count: 2 } order
            || order[0] is not JsonValue first
            || !first.TryGetValue(out long joinedAt)
            || joinedAt is < 0 or > 99_999_999_999_999
        )
            return default;

        var revision = order[1] is JsonValue second && second.TryGetValue(out int number) ? number : 0;
        json.Remove(Field);
        meta = Meta.Of(JsonSerializer.SerializeToUtf8Bytes(json), meta.JsonOptions);
        return new(DateTimeOffset.FromUnixTimeMilliseconds(joinedAt).UtcTicks, revision);
    }
}
