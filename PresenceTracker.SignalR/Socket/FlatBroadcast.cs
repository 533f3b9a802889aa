using System.Runtime.InteropServices;
using System.Text.Json;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// Handles broadcasts whose fields are next to <c>event</c> instead of inside <c>payload</c>. Supabase's Dart and C# clients send this flat
/// format, and Supabase forwards it unchanged.
/// </summary>
internal static class FlatBroadcast
{
    /// <returns>The whole broadcast if it is flat; otherwise its <c>payload</c>.</returns>
    public static ReadOnlyMemory<byte> ContentOf(JsonElement broadcast) =>
        HasInlineFields(broadcast) ? JsonMarshal.GetRawUtf8Value(broadcast).ToArray() : SocketJoin.JsonIn(broadcast, "payload");

    /// <summary>Whether a message payload, possibly from another node, is a flat broadcast with this event name.</summary>
    public static bool IsFlat(ReadOnlyMemory<byte> utf8, string name)
    {
        // Avoids parsing in the common case.
        if (utf8.Span.IndexOf("\"event\""u8) < 0)
            return false;

        using var json = JsonDocument.Parse(utf8);
        var content = json.RootElement;
        return HasInlineFields(content)
            && HasString(content, "event", name)
            && (HasString(content, "type", "broadcast") || content.TryGetProperty("payload", out _));
    }

    private static bool HasString(JsonElement json, string member, string text) =>
        json.TryGetProperty(member, out var value) && value.ValueKind == JsonValueKind.String && value.ValueEquals(text);

    private static bool HasInlineFields(JsonElement json) =>
        json.ValueKind == JsonValueKind.Object
        && !(json.TryGetProperty("payload", out var payload) && payload.ValueKind != JsonValueKind.Null)
        && json.EnumerateObject().Any(member => member.Name is not ("type" or "event" or "payload"));
}
