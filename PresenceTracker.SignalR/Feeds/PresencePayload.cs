using System.Text.Json;
using System.Text.Json.Serialization;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Phoenix;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>JSON text as an argument of a hub message.</summary>
[JsonConverter(typeof(PresencePayloadConverter))]
internal sealed class PresencePayload
{
    private readonly byte[]? _utf8;
    private readonly Lazy<PresencePayload>? _deferred;

    /// <summary>Creates a payload that is encoded when it is first serialized.</summary>
    public PresencePayload(Lazy<PresencePayload> deferred) => _deferred = deferred;

    public PresencePayload(Action<Utf8JsonWriter> write) => _utf8 = JsonText.Of(write);

    public static PresencePayload Empty { get; } = new(_ => { });

    public static PresencePayload NoPresences { get; } = new(json => json.WriteRawValue("{}"));

    public ReadOnlySpan<byte> Utf8 => _deferred is null ? _utf8 : _deferred.Value.Utf8;

    /// <param name="fields">The enricher's fields, by key.</param>
    /// <param name="escapeKeys">Whether to escape keys for Phoenix clients.</param>
    public static PresencePayload State(
        TopicView view,
        IReadOnlyDictionary<string, Meta> fields,
        MetaExtras extras = MetaExtras.None,
        bool escapeKeys = false
    ) => new(json => PhoenixJson.WriteState(json, view, extras, fields, escapeKeys));

    /// <inheritdoc cref="State"/>
    public static PresencePayload Diff(
        PhoenixDiff diff,
        IReadOnlyDictionary<string, Meta> fields,
        MetaExtras extras = MetaExtras.None,
        bool escapeKeys = false
    ) => new(json => PhoenixJson.WriteDiff(json, diff, extras, fields, escapeKeys));

    /// <summary><c>{"keys": number, "metas": number}</c>.</summary>
    public static PresencePayload Count(TopicCount count) => new(json => WriteCount(json, count));

    public static void WriteCount(Utf8JsonWriter json, TopicCount count)
    {
        json.WriteStartObject();
        json.WriteNumber("keys", count.Keys);
        json.WriteNumber("metas", count.Metas);
        json.WriteEndObject();
    }

    /// <summary>A list of keys.</summary>
    public static PresencePayload Keys(IEnumerable<string> keys) => new(json => WriteKeys(json, keys));

    /// <summary><c>{"online": keys, "offline": keys}</c>, both always present.</summary>
    public static PresencePayload Keys(KeyDiff diff) =>
        new(json =>
        {
            json.WriteStartObject();
            json.WritePropertyName("online");
            WriteKeys(json, diff.CameOnline);
            json.WritePropertyName("offline");
            WriteKeys(json, diff.WentOffline);
            json.WriteEndObject();
        });

    /// <summary><c>{"name": text, "payload": JSON, "sender": text or null}</c>, in one line.</summary>
    public static PresencePayload Message(TopicMessage message, ulong id = 0) =>
        new(json =>
        {
            json.WriteStartObject();
            json.WriteString("name", message.Name);
            json.WritePropertyName("payload");
            using (var payload = JsonDocument.Parse(message.Payload))
            {
                payload.RootElement.WriteTo(json);
            }

            json.WriteString("sender", message.Sender);
            if (id != 0)
                json.WriteString("id", $"{id:x}");
            json.WriteEndObject();
        });

    /// <summary><c>{"subscription": text, "reason": text, "code": text}</c>.</summary>
    /// <param name="subscription">Null to omit the member.</param>
    public static PresencePayload Notice(Refusal reason, string? subscription = null) =>
        new(json =>
        {
            json.WriteStartObject();
            if (subscription is not null)
                json.WriteString("subscription", subscription);
            reason.WriteTo(json);
            json.WriteEndObject();
        });

    /// <summary><c>{key: {"reason": text, "code": text}}</c>.</summary>
    public static PresencePayload Notices(IReadOnlyDictionary<string, Refusal> reasons) =>
        new(json =>
        {
            json.WriteStartObject();
            foreach (var (key, reason) in reasons)
            {
                json.WriteStartObject(key);
                reason.WriteTo(json);
                json.WriteEndObject();
            }

            json.WriteEndObject();
        });

    private static void WriteKeys(Utf8JsonWriter json, IEnumerable<string> keys)
    {
        json.WriteStartArray();
        foreach (var key in keys)
        {
            json.WriteStringValue(key);
        }

        json.WriteEndArray();
    }
}
