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

    private static readonly JsonConverter[] Converters = [new Repair<JsonElement>(), new Repair<JsonDocument>(), new Repair<JsonNode>()];

    public static string Of(string text) => text.Any(char.IsSurrogate) ? Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) : text;

    /// <summary>Returns a copy of the options that repairs parsed JSON. It is only for writing.</summary>
    public static JsonSerializerOptions ForParsedJson(JsonSerializerOptions options)
    {
        var copy = new JsonSerializerOptions(options);
        Array.ForEach(Converters, copy.Converters.Add);
        copy.MakeReadOnly();
        return copy;
    }

    // A JsonObject does not expose its raw text, and cannot be enumerated if the name of a member has an unpaired surrogate.
    private static void Write(Utf8JsonWriter writer, object? json, JsonSerializerOptions options)
    {
        switch (json)
        {
            case null:
                writer.WriteNullValue();
                break;
            case JsonElement element:
                var replaced = Escape.Replace(element.GetRawText(), escape => escape.Groups["unpaired"].Success ? @"\uFFFD" : escape.Value);
                JsonElement.Parse(replaced).WriteTo(writer);
                break;
            case JsonDocument document:
                Write(writer, document.RootElement, options);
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
                Write(writer, parsed, options);
                break;
            case JsonNode node:
                node.WriteTo(writer, options);
                break;
        }
    }

    private sealed class Repair<T> : JsonConverter<T>
    {
        public override bool CanConvert(Type typeToConvert) => typeof(T).IsAssignableFrom(typeToConvert);

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException("These options are only for writing.");

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            WellFormedText.Write(writer, value, options);
    }
}
