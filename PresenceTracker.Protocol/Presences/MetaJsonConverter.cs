using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace PresenceTracker.Protocol.Presences;

/// <summary>Serializes a <see cref="Meta"/> as the JSON object that it holds. It is public for source-generated contexts.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MetaJsonConverter : JsonConverter<Meta>
{
    public override Meta Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        using var document = JsonDocument.ParseValue(ref reader);
        return Meta.TryParse(JsonMarshal.GetRawUtf8Value(document.RootElement), out var error)
            ?? throw new JsonException($"Invalid meta: {error}. Expected {Meta.Allowed}.");
    }

    public override void Write(Utf8JsonWriter writer, Meta value, JsonSerializerOptions options)
    {
        // WriteRawValue would bypass the writer's encoder, and a client could then inject "</script>" into a page that embeds the JSON.
        using var document = JsonDocument.Parse(value.Utf8);
        document.WriteTo(writer);
    }
}
