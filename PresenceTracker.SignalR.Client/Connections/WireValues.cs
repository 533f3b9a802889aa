using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>Measures the arguments of hub calls, and converts between JSON and the maps and arrays of MessagePack.</summary>
internal static class WireValues
{
    public const int KeyBatchBytesMax = 15_000;

    // Like SignalR, it does not escape non-ASCII letters.
    private static readonly JsonWriterOptions WriterOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly JsonElement Null = JsonElement.Parse("null");

    public static int CountJsonBytes(object? value) => Serialize(value).Length;

    /// <summary>Returns as many keys from <paramref name="offset"/> on as fit in one hub call, and at least one if any remain.</summary>
    public static string[] KeyBatch(string[] keys, int offset)
    {
        var bytes = 0;
        return [.. keys.Skip(offset).TakeWhile((key, index) => (bytes += CountJsonBytes(key) + 1) <= KeyBatchBytesMax || index == 0)];
    }

    public static JsonElement ToJson(object? value) =>
        value switch
        {
            null => Null,
            JsonElement json => json,
            _ => JsonElement.Parse(Serialize(value)),
        };

    public static object? ToPrimitives(JsonElement json) =>
        json.ValueKind switch
        {
            JsonValueKind.Object => json.EnumerateObject()
                .GroupBy(field => field.Name)
                .ToDictionary(duplicates => duplicates.Key, duplicates => ToPrimitives(duplicates.Last().Value)),
            JsonValueKind.Array => json.EnumerateArray().Select(ToPrimitives).ToArray(),
            JsonValueKind.String => json.GetString(),
            JsonValueKind.Number when json.TryGetInt64(out var signed) => signed,
            JsonValueKind.Number when json.TryGetUInt64(out var unsigned) => unsigned,
            JsonValueKind.Number => json.GetDouble(),
            JsonValueKind.True or JsonValueKind.False => json.GetBoolean(),
            _ => null,
        };

    private static ReadOnlySpan<byte> Serialize(object? value)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(buffer, WriterOptions))
            Write(writer, value);
        return buffer.WrittenSpan;
    }

    private static void Write(Utf8JsonWriter writer, object? value)
    {
        switch (value)
        {
            case JsonElement json:
                json.WriteTo(writer);
                break;
            case string text:
                writer.WriteStringValue(text);
                break;
            case bool flag:
                writer.WriteBooleanValue(flag);
                break;
            case double number when double.IsFinite(number):
                writer.WriteNumberValue(number);
                break;
            case sbyte or byte or short or ushort or int or uint or long or ulong:
                writer.WriteNumberValue(Convert.ToDecimal(value, CultureInfo.InvariantCulture));
                break;
            case IDictionary map:
                writer.WriteStartObject();
                foreach (DictionaryEntry entry in map)
                {
                    writer.WritePropertyName($"{entry.Key}");
                    Write(writer, entry.Value);
                }

                writer.WriteEndObject();
                break;
            case IEnumerable items:
                writer.WriteStartArray();
                foreach (var item in items)
                    Write(writer, item);
                writer.WriteEndArray();
                break;
            default:
                // Also infinity, which is how another client's 1e999 arrives. It must not make the whole list unreadable.
                writer.WriteNullValue();
                break;
        }
    }
}

/// <summary>The types in hub calls and events, for applications that have turned off reflection-based serialization.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(object))]
[JsonSerializable(typeof(string[]))]
[JsonSerializable(typeof(int))]
internal sealed partial class WireJsonContext : JsonSerializerContext;
