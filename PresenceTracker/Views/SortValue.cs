using System.Buffers.Binary;
using System.Text;
using System.Text.Json;

namespace PresenceTracker.Views;

/// <summary>Encodes a meta field as bytes whose order is the order of pages.</summary>
internal static class SortValue
{
    public const string ValidFields = "the name of one meta field, such as name or user.name, without spaces or a sort direction";

    // The first byte orders the types.
    private const byte NumberTag = 0;
    private const byte TextTag = 1;
    private static readonly byte[] False = [2];
    private static readonly byte[] True = [3];
    private static readonly byte[] Missing = [4];

    public static bool IsValidField(string field) => field is [not ('-' or '+' or '.'), ..] && !field.AsSpan().ContainsAny(" \t\r\n,;\"'");

    public static byte[] Of(Meta meta, string field)
    {
        using var json = JsonDocument.Parse(meta.Utf8);
        var value = Find(json.RootElement, field);
        return value.ValueKind switch
        {
            JsonValueKind.Number => OfNumber(value.GetDouble()),
            JsonValueKind.String => [TextTag, .. Encoding.UTF8.GetBytes(TextFolding.Fold(value.GetString()!))],
            JsonValueKind.False => False,
            JsonValueKind.True => True,
            _ => Missing,
        };
    }

    private static JsonElement Find(JsonElement parent, ReadOnlySpan<char> path)
    {
        if (parent.ValueKind != JsonValueKind.Object)
            return default;
        if (parent.TryGetProperty(path, out var exact))
            return exact;

        // The C# property Name is serialized as "name".
        foreach (var member in parent.EnumerateObject())
        {
            if (path.Equals(member.Name, StringComparison.OrdinalIgnoreCase))
                return member.Value;
        }

        return path.IndexOf('.') is > 0 and var dot ? Find(Find(parent, path[..dot]), path[(dot + 1)..]) : default;
    }

    // IEEE 754 numbers compare like unsigned integers once negative ones are inverted and the others have the sign bit set.
    private static byte[] OfNumber(double number)
    {
        var bits = BitConverter.DoubleToInt64Bits(number);
        Span<byte> ordered = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(ordered, number < 0 ? ~bits : bits | long.MinValue);
        return [NumberTag, .. ordered];
    }
}
