using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>
/// Replaces unpaired surrogates, such as half of an emoji, with U+FFFD. The serializers do that for strings, but fail for parsed JSON that
/// has one as an escape sequence.
/// </summary>
internal static class WellFormedText
{
    // Matches pairs and other escape sequences too, so that no match begins inside of one.
    private static readonly Regex Escape = new(
        @"\\(?:ud[89ab]..\\ud[c-f]..|(?<unpaired>ud[89a-f]..)|.)",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
    );

    private static readonly JsonConverter[] Converters =
    [
        new Converter<JsonElement>((writer, json, _) => Write(writer, json)),
        new Converter<JsonDocument>((writer, json, _) => Write(writer, json.RootElement)),
        new Converter<JsonNode>(Write),
    ];

    public static string Of(string text) => text.Any(char.IsSurrogate) ? Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) : text;

    /// <summary>Returns a copy of the options that repairs parsed JSON. It is only for writing.</summary>
    public static JsonSerializerOptions ForParsedJson(JsonSerializerOptions options)
    {
        var copy = new JsonSerializerOptions(options);
        Array.ForEach(Converters, copy.Converters.Add);
        copy.MakeReadOnly();
        return copy;
    }

    private static void Write(Utf8JsonWriter writer, JsonElement json)
    {
        var replaced = Escape.Replace(json.GetRawText(), escape => escape.Groups["unpaired"].Success ? @"\uFFFD" : escape.Value);
        JsonElement.Parse(replaced).WriteTo(writer);
    }

    // A JsonObject does not expose its raw text, and cannot be enumerated if the name of a member has an unpaired surrogate.
    private static void Write(Utf8JsonWriter writer, JsonNode? node, JsonSerializerOptions options)
    {
        switch (node)
        {
            case null:
                writer.WriteNullValue();
                break;
            case JsonObject members:
                writer.WriteStartObject();
                foreach (var (name, value) in members)
                {
                    writer.WritePropertyName(name);
                    Write(writer, value, options);
                }

                writer.WriteEndObject();
                break;
            case JsonArray items:
                writer.WriteStartArray();
                foreach (var item in items)
                    Write(writer, item, options);
                writer.WriteEndArray();
                break;
            case JsonValue value when value.TryGetValue(out JsonElement parsed):
                Write(writer, parsed);
                break;
            default:
                node.WriteTo(writer, options);
                break;
        }
    }

    private sealed class Converter<T>(Action<Utf8JsonWriter, T, JsonSerializerOptions> write) : JsonConverter<T>
    {
        public override bool CanConvert(Type typeToConvert) => typeof(T).IsAssignableFrom(typeToConvert);

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException("These options are only for writing.");

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => write(writer, value, options);
    }
}
