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

    public PresencePayload(byte[] utf8) => _utf8 = utf8;

    public static PresencePayload Empty { get; } = new(_ => { });

    public static PresencePayload NoPresences { get; } = new(json => json.WriteRawValue("{}"));

    public ReadOnlySpan<byte> Utf8 => _deferred is null ? _utf8 : _deferred.Value.Utf8;

    /// <param name="fields">The enricher's fields, by key.</param>
    public static PresencePayload State(TopicView view, IReadOnlyDictionary<string, Meta> fields, MetaExtras extras = MetaExtras.None) =>
        new(PhoenixJson.State(view, new(fields, extras)));

    /// <summary><c>{"keys": number, "metas": number}</c>.</summary>
    public static PresencePayload Count(TopicCount count) => ObjectOf(json => WriteCount(json, count));

    public static void WriteCount(Utf8JsonWriter json, TopicCount count)
    {
        json.WriteNumber("keys", count.Keys);
        json.WriteNumber("metas", count.Metas);
    }

    public static PresencePayload Keys(IEnumerable<string> keys) => new(json => WriteKeys(json, member: null, keys));

    /// <summary><c>{"online": keys, "offline": keys}</c>, both always present.</summary>
    public static PresencePayload Keys(KeyDiff diff) =>
        ObjectOf(json =>
        {
            WriteKeys(json, "online", diff.CameOnline);
            WriteKeys(json, "offline", diff.WentOffline);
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
        ObjectOf(json =>
        {
            if (subscription is not null)
                json.WriteString("subscription", subscription);
            reason.WriteTo(json);
        });

    /// <summary><c>{key: {"reason": text, "code": text}}</c>.</summary>
    public static PresencePayload Notices(IReadOnlyDictionary<string, Refusal> reasons) =>
        ObjectOf(json =>
        {
            foreach (var (key, reason) in reasons)
            {
                json.WriteStartObject(key);
                reason.WriteTo(json);
                json.WriteEndObject();
            }
        });

    /// <param name="member">The name of the array; null if it is not a member of an object.</param>
    public static void WriteKeys(Utf8JsonWriter json, string? member, IEnumerable<string> keys)
    {
        if (member is not null)
            json.WritePropertyName(member);
        json.WriteStartArray();
        foreach (var key in keys)
        {
            json.WriteStringValue(key);
        }

        json.WriteEndArray();
    }

    private static PresencePayload ObjectOf(Action<Utf8JsonWriter> writeMembers) =>
        new(json =>
        {
            json.WriteStartObject();
            writeMembers(json);
            json.WriteEndObject();
        });
}
