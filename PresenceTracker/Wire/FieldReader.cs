using System.Buffers.Binary;
using System.Runtime.Serialization;

namespace PresenceTracker.Wire;

/// <summary>Splits a Protobuf message into its fields, in place. Codecs read their values through <see cref="FieldIndex"/>.</summary>
internal ref struct FieldReader(ReadOnlySpan<byte> message)
{
    private const int FieldNumberMax = 536_870_911;

    private ReadOnlySpan<byte> _rest = message;

    /// <summary>The number of the field that <see cref="Next"/> has found.</summary>
    public int Field { get; private set; }

    public WireType Type { get; private set; }

    /// <summary>The value of a numeric field, or the length of a field with bytes.</summary>
    public ulong Value { get; private set; }

    /// <summary>The number of bytes after the current field.</summary>
    public readonly int Remaining => _rest.Length;

    /// <summary>Advances to the next field.</summary>
    public bool Next()
    {
        if (_rest.IsEmpty)
        {
            return false;
        }

        var tag = Varint.Take(ref _rest);
        Field = tag >> 3 is > 0 and <= FieldNumberMax ? (int)(tag >> 3) : throw new WireFormatException("a field number is out of range");
        Type = (WireType)(tag & 7);
        Value = Type switch
        {
            WireType.Varint => Varint.Take(ref _rest),
            WireType.Fixed64 => BinaryPrimitives.ReadUInt64LittleEndian(Take(sizeof(ulong))),
            WireType.Bytes => (ulong)Take(Varint.Take(ref _rest)).Length,
            WireType.Fixed32 => BinaryPrimitives.ReadUInt32LittleEndian(Take(sizeof(uint))),
            _ => throw new WireFormatException("a field has an unknown type"),
        };
        return true;
    }

    private ReadOnlySpan<byte> Take(ulong length)
    {
        if (length > (ulong)_rest.Length)
        {
            throw new WireFormatException("a field extends past the end of its message");
        }

        var taken = _rest[..(int)length];
        _rest = _rest[(int)length..];
        return taken;
    }
}

/// <summary>How Protobuf encodes the value of a field.</summary>
internal enum WireType
{
    Varint = 0,
    Fixed64 = 1,
    Bytes = 2,
    Fixed32 = 5,
}

/// <summary>Reads Protobuf varints: 7 bits per byte, least significant first.</summary>
internal static class Varint
{
    private const int BytesMax = 10;

    public static ulong Take(ref ReadOnlySpan<byte> bytes)
    {
        ulong number = 0;
        for (var i = 0; i < bytes.Length && i < BytesMax; i++)
        {
            number |= (ulong)(bytes[i] & 0x7F) << (7 * i);
            if (bytes[i] < 0x80)
            {
                // The tenth byte has room for one bit only.
                if (i == BytesMax - 1 && bytes[i] > 1)
                {
                    break;
                }

                bytes = bytes[(i + 1)..];
                return number;
            }
        }

        throw new WireFormatException("a varint is truncated or too large");
    }
}

/// <summary>
/// The only exception that decoding throws. Its message never quotes unvalidated input. It derives from
/// <see cref="SerializationException"/>, so that Akka.Remote drops just this message and keeps the connection.
/// </summary>
internal sealed class WireFormatException(string message) : SerializationException(message);
