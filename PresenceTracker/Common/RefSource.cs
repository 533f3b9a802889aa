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
    public const ulong NumberMax = (1UL << (8 * HalfBytes)) - 1;

    private const int HalfBytes = 6;

    private long _counter;

    public string Next()
    {
        Span<byte> refUtf8 = stackalloc byte[Length];
        Write(processId, (ulong)Interlocked.Increment(ref _counter), refUtf8);
        return Encoding.ASCII.GetString(refUtf8);
    }

    public static void Write(ulong processId, ulong number, Span<byte> destination)
    {
        Span<byte> bytes = stackalloc byte[2 * HalfBytes];
        WriteHalf(processId, bytes);
        WriteHalf(number, bytes[HalfBytes..]);
        Base64Url.EncodeToUtf8(bytes, destination);
    }

    /// <summary>Returns the counter value in a ref, or null if the process did not generate that ref.</summary>
    public static ulong? NumberOf(ReadOnlySpan<byte> refUtf8, ulong processId)
    {
        Span<byte> bytes = stackalloc byte[2 * HalfBytes];
        Span<byte> half = stackalloc byte[HalfBytes];
        WriteHalf(processId, half);
        return
            refUtf8.Length == Length
            && Base64Url.DecodeFromUtf8(refUtf8, bytes, out _, out var written) == OperationStatus.Done
            && written == bytes.Length
            && bytes.StartsWith(half)
            ? BinaryPrimitives.ReadUInt64BigEndian(bytes[^sizeof(ulong)..]) & NumberMax
            : null;
    }

    private static void WriteHalf(ulong number, Span<byte> half)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, number);
        bytes[^HalfBytes..].CopyTo(half);
    }
}
