using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using PresenceTracker.Messages;

namespace PresenceTracker;

/// <summary>
/// Serializes a <see cref="TopicMessage"/> with a Base64 payload, as releases before 0.4 did. Add it to
/// <see cref="JsonSerializerOptions.Converters"/> to read messages that they stored. It also reads a payload that is plain JSON.
/// </summary>
/// <remarks>It is not the default, because a payload can itself be a string that contains JSON in Base64.</remarks>
public sealed class Base64TopicMessageConverter : JsonConverter<TopicMessage>
{
    /// <inheritdoc/>
    /// <exception cref="JsonException">The JSON is not an object with a topic, a name and a payload.</exception>
    public override TopicMessage Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        using var document = JsonDocument.ParseValue(ref reader);
        return new TopicMessage(
            Require(nameof(TopicMessage.Topic)).GetString()!,
            Require(nameof(TopicMessage.Name)).GetString()!,
            Decode(Require(nameof(TopicMessage.Payload))),
            Find(nameof(TopicMessage.Sender))?.GetString()
        );

        JsonElement Require(string name) => Find(name) ?? throw new JsonException($"Invalid message: the member '{name}' is missing.");

        JsonElement? Find(string name) =>
            document
                .RootElement.EnumerateObject()
                .Where(member => member.Name.Equals(JsonName(name, options), StringComparison.OrdinalIgnoreCase))
                .Select(member => (JsonElement?)member.Value)
                .LastOrDefault();
    }

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, TopicMessage value, JsonSerializerOptions options)
    {
        writer.WriteStartObject();
        writer.WriteString(JsonName(nameof(value.Topic), options), value.Topic);
        writer.WriteString(JsonName(nameof(value.Name), options), value.Name);
        writer.WriteBase64String(JsonName(nameof(value.Payload), options), value.Payload.Span);
        writer.WriteString(JsonName(nameof(value.Sender), options), value.Sender);
        writer.WriteEndObject();
    }

    private static string JsonName(string property, JsonSerializerOptions options) =>
        options.PropertyNamingPolicy?.ConvertName(property) ?? property;

    private static byte[] Decode(JsonElement payload) =>
        payload.ValueKind == JsonValueKind.String && payload.TryGetBytesFromBase64(out var decoded) && IsJson(decoded)
            ? decoded
            : JsonMarshal.GetRawUtf8Value(payload).ToArray();

    private static bool IsJson(byte[] utf8)
    {
        try
        {
            JsonDocument.Parse(utf8).Dispose();
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
