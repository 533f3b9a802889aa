using System.Globalization;
using System.Text.Json;

namespace PresenceTracker.Handlers;

/// <summary>Writes events in the JSON format of webhooks and of the HTTP API's event stream.</summary>
internal static class EventJson
{
    /// <summary>
    /// Writes one event as an object with <c>id</c>, <c>event</c> (<c>joined</c>, <c>updated</c> or <c>left</c>), <c>topic</c>, <c>key</c>,
    /// <c>meta</c>, <c>ref</c> and <c>node</c>. Where they apply, it adds <c>at</c>, <c>keyChange</c> (<c>came</c> or <c>went</c>),
    /// <c>previousRef</c>, <c>since</c>, <c>reason</c> and <c>reasonText</c>.
    /// </summary>
    /// <param name="json">The writer, at a position where a value is allowed.</param>
    /// <param name="change">The event.</param>
    /// <param name="key">The effect of the event on its key.</param>
    /// <param name="name">The value of <c>event</c>; null for <see cref="NameOf"/>.</param>
    /// <exception cref="ArgumentNullException"><paramref name="json"/> is null.</exception>
    public static void Write(Utf8JsonWriter json, PresenceEvent change, KeyChange key, string? name = null)
    {
        ArgumentNullException.ThrowIfNull(json);
        var presence = change.Presence;
        json.WriteStartObject();
        json.WriteString("id", change.Id);
        json.WriteString("event", name ?? NameOf(change.Kind));
        if (change.At is { } at)
            json.WriteString("at", TextOf(at));
        json.WriteString("topic", presence.Topic);
        json.WriteString("key", presence.Key);
        if (key != KeyChange.None)
            json.WriteString("keyChange", key == KeyChange.Came ? "came" : "went");
        json.WritePropertyName("meta");
        json.WriteRawValue(presence.MetaUtf8.Span, skipInputValidation: true);
        json.WriteString("ref", presence.Ref);
        if (change.Previous is { } previous)
            json.WriteString("previousRef", previous.Ref);
        json.WriteString("node", presence.Node.Address);
        if (presence.SinceUnixSeconds > 0)
            json.WriteString("since", DateTimeOffset.FromUnixTimeSeconds(presence.SinceUnixSeconds));
        if (change.Kind == PresenceEventKind.Left)
        {
            json.WriteString("reason", JsonNamingPolicy.CamelCase.ConvertName($"{change.Reason}"));
            if (change.ReasonText is { Length: > 0 } text)
                json.WriteString("reasonText", text);
        }

        json.WriteEndObject();
    }

    /// <summary>Writes the event that corresponds to <see cref="IPresenceHandler.ResetAsync"/>.</summary>
    internal static void WriteReset(Utf8JsonWriter json, DateTimeOffset before)
    {
        json.WriteStartObject();
        json.WriteString("id", $"{before.UtcTicks:x}-reset");
        json.WriteString("event", "reset");
        json.WriteString("at", TextOf(before));
        json.WriteEndObject();
    }

    /// <summary>Returns the JSON name of an event kind: <c>joined</c>, <c>updated</c> or <c>left</c>.</summary>
    public static string NameOf(PresenceEventKind kind) =>
        kind switch
        {
            PresenceEventKind.Joined => "joined",
            PresenceEventKind.Left => "left",
            _ => "updated",
        };

    // A fixed length, so that receivers can compare times as text.
    private static string TextOf(DateTimeOffset at) =>
        at.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'+00:00'", CultureInfo.InvariantCulture);
}
