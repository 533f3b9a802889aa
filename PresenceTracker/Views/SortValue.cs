using System.Buffers.Binary;
using System.Text.Json;
using PresenceTracker.Views.Search;

namespace PresenceTracker.Views;

/// <summary>Encodes one JSON field of a presence's metadata (meta) as bytes, so that lists sort by comparing those bytes.</summary>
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

    public static byte[] Of(Utf8JsonReader value, Collation collation) =>
        value.TokenType switch
        {
            JsonTokenType.Number => OfNumber(value.GetDouble()),
            JsonTokenType.String => OfText(value.GetString()!, collation),
            JsonTokenType.False => False,
            JsonTokenType.True => True,
            _ => Missing,
        };

    public static byte[] OfText(string text, Collation collation) => collation.SortKeyOf(TextTag, text);

    /// <summary>Returns the byte prefixes of the encoded texts that match a typed prefix. They ascend, and none starts another.</summary>
    public static byte[][] OfPrefix(string prefix, Collation collation)
    {
        // There can be several, because the next keystroke can still change the last letter of a Korean text.
        var values = Hangul.Continuations(prefix).Select(text => OfText(text, collation)).ToList();
        values.Sort((one, other) => one.AsSpan().SequenceCompareTo(other));
        return [.. values.Where((value, index) => !values.Take(index).Any(shorter => value.AsSpan().StartsWith(shorter)))];
    }

    /// <summary>Returns the lowest value after all that start with the prefix.</summary>
    public static byte[] After(byte[] prefix)
    {
        // The first byte is a type tag, so there is always a byte to increment.
        var end = prefix.AsSpan().TrimEnd(byte.MaxValue).ToArray();
        end[^1]++;
        return end;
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
