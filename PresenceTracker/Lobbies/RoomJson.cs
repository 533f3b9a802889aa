using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.Lobbies;

/// <summary>Converts between a room's state as one JSON object, and the fields that are replicated.</summary>
internal static class RoomJson
{
    /// <summary>Leaves room in a replicated row for the fields that other versions of the application write.</summary>
    public const int FieldsMax = 200;

    public static Meta Join(RoomValue value)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(buffer))
        {
            writer.WriteStartObject();
            foreach (var each in value.Fields.Where(each => !each.Json.IsEmpty))
            {
                writer.WritePropertyName(each.Name);
                writer.WriteRawValue(each.Json.AsSpan(), skipInputValidation: true);
            }

            writer.WriteEndObject();
        }

        return Meta.Of(buffer.WrittenMemory);
    }

    /// <summary>Compares two serializations of the same type. Fields that neither has are left to the code that knows them.</summary>
    /// <exception cref="LimitExceededException">There are more than <see cref="FieldsMax"/> fields.</exception>
    public static ImmutableArray<WrittenField> Compare(Meta before, Meta after)
    {
        var fields = new SortedDictionary<string, WrittenField>(StringComparer.Ordinal);
        using var earlier = JsonDocument.Parse(before.Utf8);
        using var later = JsonDocument.Parse(after.Utf8);
        foreach (var property in earlier.RootElement.EnumerateObject())
            fields[property.Name] = new(property.Name, [], IsChanged: true);
        foreach (var property in later.RootElement.EnumerateObject())
        {
            var isSame = earlier.RootElement.TryGetProperty(property.Name, out var old) && JsonElement.DeepEquals(old, property.Value);
            fields[property.Name] = new(property.Name, [.. JsonMarshal.GetRawUtf8Value(property.Value)], IsChanged: !isSame);
        }

        return fields.Count <= FieldsMax
            ? [.. fields.Values]
            : throw new LimitExceededException(
                "room state",
                $"{fields.Count} properties",
                $"at most {FieldsMax} properties",
                "none, use fewer properties"
            );
    }
}
