using System.Text.Json;
using System.Text.Json.Serialization;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>Writes a payload's JSON verbatim. Hubs never receive this type, so reading is not supported.</summary>
internal sealed class PresencePayloadConverter : JsonConverter<PresencePayload>
{
    public override PresencePayload Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        throw new NotSupportedException("Presence payloads can only be serialized, not deserialized.");

    public override void Write(Utf8JsonWriter writer, PresencePayload value, JsonSerializerOptions options) =>
        writer.WriteRawValue(value.Utf8, skipInputValidation: true);
}
