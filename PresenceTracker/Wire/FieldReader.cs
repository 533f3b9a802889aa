using System.Buffers.Binary;
using System.Runtime.Serialization;
using System.Text;
using System.Text.Unicode;

namespace PresenceTracker.Wire;

/// <summary>
/// Reads the fields of a Protobuf message in place, so that each is validated before anything is allocated. The generated parsers are
/// not used, because they build lists of any length and silently replace invalid UTF-8. Unlike standard Protobuf, where the last value
/// wins, a repeated singular field is rejected: no node writes one, and each copy would cost memory.
/// </summary>
internal ref struct FieldReader(ReadOnlySpan<byte> message)
{
    private ReadOnlySpan<byte> _rest = message;
    private ReadOnlySpan<byte> _bytes;
    private ulong _number;
    private ulong _seen;
    private WireType _type;

    private enum WireType
    {
        Varint = 0,
        Fixed64 = 1,
        Bytes = 2,
        Fixed32 = 5,
    }

    /// <summary>The number of the field that <see cref="Next"/> has found.</summary>
    public int Field { get; private set; }

    /// <summary>The number of bytes after the current field.</summary>
    public readonly int Remaining => _rest.Length;

    /// <summary>Advances to the next field. The caller skips an unknown field by not reading its value.</summary>
    public bool Next()
    {
        if (_rest.IsEmpty)
        {
            return false;
        }

        var tag = TakeVarint();
        var field = tag >> 3;
        if (field is 0 or > 536_870_911)
        {
            throw new WireFormatException("a field number is out of range");
        }

        Field = (int)field;
        _type = (WireType)(tag & 7);
        switch (_type)
        {
            case WireType.Varint:
                _number = TakeVarint();
                break;
            case WireType.Fixed64:
                _number = BinaryPrimitives.ReadUInt64LittleEndian(Take(sizeof(ulong)));
                break;
            case WireType.Bytes:
                _bytes = Take(TakeVarint());
                break;
            case WireType.Fixed32:
                _number = BinaryPrimitives.ReadUInt32LittleEndian(Take(sizeof(uint)));
                break;
            default:
                throw new WireFormatException("a field has an unknown type");
        }

        return true;
    }

    public ulong Number()
    {
        ExpectOne(WireType.Varint);
        return _number;
    }

    public ulong Fixed64()
    {
        ExpectOne(WireType.Fixed64);
        return _number;
    }

    /// <summary>Reads a ZigZag-encoded <c>sint32</c>.</summary>
    public int SignedNumber() =>
        Number() is var number && number <= uint.MaxValue
            ? (int)(number >> 1) ^ -(int)(number & 1)
            : throw new WireFormatException($"field {Field} is {number}, which exceeds 32 bits");

    public bool Flag() => Number() != 0;

    /// <summary>A nested message, or plain bytes.</summary>
    public ReadOnlySpan<byte> Bytes()
    {
        ExpectOne(WireType.Bytes);
        return _bytes;
    }

    /// <summary>Reads one element of a repeated field.</summary>
    public readonly ReadOnlySpan<byte> Element()
    {
        Expect(WireType.Bytes);
        return _bytes;
    }

    public int Number(int min, int max, string what)
    {
        var number = Number();
        return number <= (ulong)max && (int)number >= min
            ? (int)number
            : throw new WireFormatException($"{what} is {number}, not {min} to {max}");
    }

    public string Text(int bytesMax, string what) => TextOf(Bytes(), bytesMax, what);

    /// <summary>Reads and validates text without converting it to a string.</summary>
    public ReadOnlySpan<byte> Utf8Text(int bytesMax, string what) => CheckedText(Bytes(), bytesMax, what);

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

    private readonly void Expect(WireType type)
    {
        if (_type != type)
        {
            throw new WireFormatException($"field {Field} is of type {_type}");
        }
    }

    private void ExpectOne(WireType type)
    {
        Expect(type);

        // All known field numbers are below 64.
        var bit = 1UL << Field;
        if ((_seen & bit) != 0)
        {
            throw new WireFormatException($"field {Field} appears twice");
        }

        _seen |= bit;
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

    private ulong TakeVarint() => Varint.Take(ref _rest);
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
