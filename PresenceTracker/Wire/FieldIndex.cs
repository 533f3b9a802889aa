using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;

namespace PresenceTracker.Wire;

/// <summary>
/// Random access to the fields of a Protobuf message, indexed in place and in one pass. An absent field is 0 or empty. Each field is
/// validated when it is read, before anything is allocated. The generated parsers are not used, because they build lists of any length and
/// silently replace invalid UTF-8. A singular field that appears twice is rejected, although in standard Protobuf the last value wins.
/// </summary>
internal readonly ref struct FieldIndex
{
    // Higher field numbers are skipped as unknown. Raise this before you read such a field.
    private const int FieldMax = 16;

    /// <summary>Decodes a message from its fields.</summary>
    public delegate T Decoder<out T>(in FieldIndex fields);

    /// <summary>Decodes a message that also depends on something outside its fields, such as its sender.</summary>
    public delegate T Decoder<in TContext, out T>(in FieldIndex fields, TContext context);

    private readonly ReadOnlySpan<byte> _message;
    private readonly Slots _slots;

    /// <exception cref="WireFormatException">The bytes are not a valid Protobuf message.</exception>
    public FieldIndex(ReadOnlySpan<byte> message)
    {
        _message = message;
        var reader = new FieldReader(message);
        while (reader.Next())
        {
            if (reader.Field <= FieldMax)
                _slots[reader.Field] = SlotOf(reader, count: _slots[reader.Field].Count + 1);
        }
    }

    public bool Has(int field) => _slots[field].Count > 0;

    public ulong Number(int field) => Find(field, WireType.Varint).Value;

    /// <param name="min">The minimum for a field that is present. An absent field returns 0.</param>
    /// <param name="what">What the error message calls the value.</param>
    public int Number(int field, int min, int max, string what)
    {
        var number = Number(field);
        return (number <= (ulong)max && (int)number >= min) || !Has(field)
            ? (int)number
            : throw new WireFormatException($"{what} is {number}, not {min} to {max}");
    }

    public ulong? OptionalNumber(int field) => Has(field) ? Number(field) : null;

    /// <summary>Reads a ZigZag-encoded <c>sint32</c>.</summary>
    public int SignedNumber(int field) =>
        Number(field) is var number && number <= uint.MaxValue
            ? (int)(number >> 1) ^ -(int)(number & 1)
            : throw new WireFormatException($"field {field} is {number}, which exceeds 32 bits");

    public ulong Fixed64(int field) => Find(field, WireType.Fixed64).Value;

    public bool Flag(int field) => Number(field) != 0;

    public string Text(int field, int bytesMax, string what) => TextOf(Bytes(field), bytesMax, what);

    public string? OptionalText(int field, int bytesMax, string what) => Has(field) ? Text(field, bytesMax, what) : null;

    /// <summary>Reads and validates text without converting it to a string.</summary>
    public ReadOnlySpan<byte> Utf8Text(int field, int bytesMax, string what) => CheckedText(Bytes(field), bytesMax, what);

    /// <summary>Decodes the bytes of a field, or returns null if it is absent.</summary>
    public T? Optional<T>(int field, Func<ReadOnlySpan<byte>, T> decode)
        where T : class => Has(field) ? decode(Bytes(field)) : null;

    /// <summary>A nested message, or plain bytes.</summary>
    public ReadOnlySpan<byte> Bytes(int field) => BytesOf(Find(field, WireType.Bytes));

    /// <summary>Like <see cref="Bytes(int)"/>, but throws if the field is absent.</summary>
    public ReadOnlySpan<byte> Bytes(int field, string message, string name) =>
        Has(field) ? Bytes(field) : throw NamesCodec.Missing(message, name);

    /// <summary>Counts the occurrences of a field, so that a list's length can be checked before it is allocated.</summary>
    /// <exception cref="WireFormatException">More than <paramref name="max"/> times.</exception>
    public int Count(int field, int max) =>
        _slots[field].Count <= max ? _slots[field].Count : throw new WireFormatException($"more than {max} of one field");

    /// <summary>Decodes a repeated field of nested messages. The count is checked before anything is allocated.</summary>
    public ImmutableArray<T> All<T>(int field, int max, Decoder<T> decode)
    {
        var all = ImmutableArray.CreateBuilder<T>(Count(field, max));
        var reader = new FieldReader(_message);
        while (all.Count < all.Capacity && reader.Next())
        {
            if (reader.Field == field)
                all.Add(decode(new FieldIndex(ElementAt(reader))));
        }

        return all.MoveToImmutable();
    }

    /// <summary>Decodes a repeated field from the bytes of each element. The count is checked before anything is allocated.</summary>
    public ImmutableArray<T> All<T>(int field, int max, Func<ReadOnlySpan<byte>, T> decode)
    {
        var all = ImmutableArray.CreateBuilder<T>(Count(field, max));
        var reader = new FieldReader(_message);
        while (all.Count < all.Capacity && reader.Next())
        {
            if (reader.Field == field)
                all.Add(decode(ElementAt(reader)));
        }

        return all.MoveToImmutable();
    }

    public static string TextOf(ReadOnlySpan<byte> bytes, int bytesMax, string what) =>
        Encoding.UTF8.GetString(CheckedText(bytes, bytesMax, what));

    private static ReadOnlySpan<byte> CheckedText(ReadOnlySpan<byte> bytes, int bytesMax, string what)
    {
        if (bytes.Length > bytesMax)
        {
            throw new WireFormatException($"{what} has {bytes.Length} bytes, more than {bytesMax}");
        }

        return Utf8.IsValid(bytes) ? bytes : throw new WireFormatException($"{what} is not valid UTF-8");
    }

    private Slot Find(int field, WireType type)
    {
        var slot = _slots[field];
        return slot.Count == 0 || (slot.Count == 1 && slot.Type == type) ? slot : throw Invalid(field, slot);
    }

    private ReadOnlySpan<byte> ElementAt(in FieldReader reader) =>
        reader.Type == WireType.Bytes ? BytesOf(SlotOf(reader, count: 1)) : throw Invalid(reader.Field, SlotOf(reader, count: 1));

    private Slot SlotOf(in FieldReader reader, int count) => new(count, reader.Type, reader.Value, _message.Length - reader.Remaining);

    private ReadOnlySpan<byte> BytesOf(Slot slot) => _message[(slot.End - (int)slot.Value)..slot.End];

    private static WireFormatException Invalid(int field, Slot slot) =>
        new(slot.Count > 1 ? $"field {field} appears twice" : $"field {field} is of type {slot.Type}");

    /// <summary>How often a field occurs, and its last occurrence: a number, or the length of bytes that end at an offset.</summary>
    private readonly record struct Slot(int Count, WireType Type, ulong Value, int End);

    [InlineArray(FieldMax + 1)]
    private struct Slots
    {
        private Slot _first;
    }
}
