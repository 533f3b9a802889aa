using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace PresenceTracker.Messages;

/// <summary>Serializes <see cref="TopicMessage.Payload"/> as JSON instead of Base64. It is public for source-generated contexts.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PayloadJsonConverter : JsonConverter<ReadOnlyMemory<byte>>
{
    public override ReadOnlyMemory<byte> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        using var document = JsonDocument.ParseValue(ref reader);
        return JsonMarshal.GetRawUtf8Value(document.RootElement).ToArray();
    }

    public override void Write(Utf8JsonWriter writer, ReadOnlyMemory<byte> value, JsonSerializerOptions options)
    {
        // WriteRawValue would bypass the writer's encoder, which escapes HTML.
        using var document = JsonDocument.Parse(value);
        document.WriteTo(writer);
    }
}
