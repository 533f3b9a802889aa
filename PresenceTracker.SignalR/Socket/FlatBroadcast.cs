using System.Runtime.InteropServices;
using System.Text.Json;
using static PresenceTracker.SignalR.Socket.SocketFrame;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// Handles broadcasts whose fields are next to <c>event</c> instead of inside <c>payload</c>. Supabase's Dart and C# clients send this flat
/// format, and Supabase forwards it unchanged.
/// </summary>
internal static class FlatBroadcast
{
    /// <returns>The whole broadcast if it is flat; otherwise its <c>payload</c>, or <c>{}</c> if it has none.</returns>
    public static ReadOnlyMemory<byte> ContentOf(JsonElement broadcast)
    {
        var content = HasInlineFields(broadcast) ? broadcast : Member(broadcast, "payload");
        return content is { } json ? JsonMarshal.GetRawUtf8Value(json).ToArray() : "{}"u8.ToArray();
    }

    /// <summary>Whether a message's content is a whole flat broadcast of this event, which is sent on without a new envelope.</summary>
    public static bool IsFlat(ReadOnlyMemory<byte> utf8, string name)
    {
        // Messages carry no flag for this, so the shape decides. This test avoids parsing in the common case.
        if (utf8.Span.IndexOf("\"event\""u8) < 0)
            return false;

        using var json = JsonDocument.Parse(utf8);
        var content = json.RootElement;
        return HasInlineFields(content)
            && HasString(content, "event", name)
            && (HasString(content, "type", "broadcast") || content.TryGetProperty("payload", out _));
    }

    private static bool HasString(JsonElement json, string member, string text) =>
        Member(json, member) is { ValueKind: JsonValueKind.String } value && value.ValueEquals(text);

    private static bool HasInlineFields(JsonElement json) =>
        json.ValueKind == JsonValueKind.Object
        && Member(json, "payload") is null or { ValueKind: JsonValueKind.Null }
        && json.EnumerateObject().Any(member => member.Name is not ("type" or "event" or "payload"));
}
