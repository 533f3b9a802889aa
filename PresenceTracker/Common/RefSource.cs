using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;

namespace PresenceTracker;

/// <summary>
/// Generates refs, the unique ids of presence versions. Like a Phoenix ref, each has 16 characters of URL-safe Base64. They encode 48
/// bits of the process id and a 48-bit counter. Thread-safe, and shared by all shards, so that no ref repeats after a shard restarts.
/// </summary>
internal sealed class RefSource(ulong processId)
{
    public const int Length = 16;
    public const ulong NumberMax = (1UL << HalfBits) - 1;

    // The two halves are the low 12 bytes of a big-endian UInt128.
    private const int HalfBits = 48;
    private const int RefBytes = 12;
    private const int UInt128Bytes = 16;

    private long _counter;

    public string Next()
    {
        Span<byte> refUtf8 = stackalloc byte[Length];
        Write(processId, (ulong)Interlocked.Increment(ref _counter), refUtf8);
        return Encoding.ASCII.GetString(refUtf8);
    }

    public static void Write(ulong processId, ulong number, Span<byte> destination)
    {
        Span<byte> bytes = stackalloc byte[UInt128Bytes];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, ((UInt128)processId << HalfBits) | (number & NumberMax));
        Base64Url.EncodeToUtf8(bytes[^RefBytes..], destination);
    }

    /// <summary>Returns the counter value in a ref, or null if the process did not generate that ref.</summary>
    public static ulong? NumberOf(ReadOnlySpan<byte> refUtf8, ulong processId)
    {
        Span<byte> bytes = stackalloc byte[UInt128Bytes];
        var isRef =
            refUtf8.Length == Length
            && Base64Url.DecodeFromUtf8(refUtf8, bytes[^RefBytes..], out _, out var written) == OperationStatus.Done
            && written == RefBytes;
        var halves = BinaryPrimitives.ReadUInt128BigEndian(bytes);
        return isRef && ((halves >> HalfBits) & NumberMax) == (processId & NumberMax) ? (ulong)halves & NumberMax : null;
    }
}
