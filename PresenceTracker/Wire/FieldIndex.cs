using System.Runtime.CompilerServices;

namespace PresenceTracker.Wire;

/// <summary>
/// Random access to the fields of a Protobuf message, indexed in one pass. Each field is validated when it is read, and an absent field
/// is 0 or empty. For elements that repeat many times, using <see cref="FieldReader"/> directly is faster.
/// </summary>
internal readonly ref struct FieldIndex
{
    // Higher field numbers are skipped as unknown. Raise this before you read such a field.
    private const int FieldMax = 15;
    private const int Repeated = int.MaxValue;

    /// <summary>Decodes a message from its fields.</summary>
    public delegate T Decoder<out T>(in FieldIndex fields);

    /// <summary>Decodes a message that also depends on something outside its fields, such as its sender.</summary>
    public delegate T Decoder<in TContext, out T>(in FieldIndex fields, TContext context);

    private readonly ReadOnlySpan<byte> _message;
    private readonly Offsets _offsets;

    /// <exception cref="WireFormatException">The bytes are not a valid Protobuf message.</exception>
    public FieldIndex(ReadOnlySpan<byte> message)
    {
        _message = message;
        var reader = new FieldReader(message);
        for (var offset = 1; reader.Next(); offset = message.Length - reader.Remaining + 1)
        {
            if (reader.Field <= FieldMax)
                _offsets[reader.Field] = _offsets[reader.Field] == 0 ? offset : Repeated;
        }
    }

    public bool Has(int field) => _offsets[field] != 0;

    public ulong Number(int field) => Has(field) ? Find(field).Number() : 0;

    /// <param name="min">The minimum for a field that is present. An absent field returns 0.</param>
    public int Number(int field, int min, int max, string what) => Has(field) ? Find(field).Number(min, max, what) : 0;

    public ulong? OptionalNumber(int field) => Has(field) ? Number(field) : null;

    public ulong Fixed64(int field) => Has(field) ? Find(field).Fixed64() : 0;

    public bool Flag(int field) => Number(field) != 0;

    public string Text(int field, int bytesMax, string what) => FieldReader.TextOf(Bytes(field), bytesMax, what);

    public string? OptionalText(int field, int bytesMax, string what) => Has(field) ? Text(field, bytesMax, what) : null;

    /// <summary>Decodes the bytes of a field, or returns null if it is absent.</summary>
    public T? Optional<T>(int field, Func<ReadOnlySpan<byte>, T> decode)
        where T : class => Has(field) ? decode(Bytes(field)) : null;

    /// <summary>A nested message, or plain bytes.</summary>
    public ReadOnlySpan<byte> Bytes(int field) => Has(field) ? Find(field).Bytes() : [];

    /// <summary>Like <see cref="Bytes(int)"/>, but throws if the field is absent.</summary>
    public ReadOnlySpan<byte> Bytes(int field, string message, string name) =>
        Has(field) ? Find(field).Bytes() : throw NamesCodec.Missing(message, name);

    /// <summary>Counts the occurrences of a field, so that a list's length can be checked before it is allocated.</summary>
    /// <exception cref="WireFormatException">More than <paramref name="max"/> times.</exception>
    public int Count(int field, int max)
    {
        var count = 0;
        var reader = new FieldReader(_message);
        while (reader.Next())
        {
            if (reader.Field == field && ++count > max)
            {
                throw new WireFormatException($"more than {max} of one field");
            }
        }

        return count;
    }

    /// <summary>Decodes a repeated field of nested messages. The count is checked before anything is allocated.</summary>
    public ImmutableArray<T> All<T>(int field, int max, Decoder<T> decode)
    {
        var all = ImmutableArray.CreateBuilder<T>(Count(field, max));
        var reader = new FieldReader(_message);
        while (all.Count < all.Capacity && reader.Next())
        {
            if (reader.Field == field)
                all.Add(decode(new FieldIndex(reader.Element())));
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
                all.Add(decode(reader.Element()));
        }

        return all.MoveToImmutable();
    }

    private FieldReader Find(int field)
    {
        if (_offsets[field] == Repeated)
            throw new WireFormatException($"field {field} appears twice");

        var reader = new FieldReader(_message[(_offsets[field] - 1)..]);
        reader.Next();
        return reader;
    }

    /// <summary>The offset of each field plus one, by field number. Zero means that the field is absent.</summary>
    [InlineArray(FieldMax + 1)]
    private struct Offsets
    {
        private int _first;
    }
}
