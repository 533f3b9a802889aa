using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;

namespace PresenceTracker;

/// <summary>
/// Makes refs: 16 characters of URL-safe base64, as Phoenix's are, from 48 bits of the process id and a counter of 48 bits. Thread-safe,
/// and shared by all shards, so that no ref repeats after a crash of one.
/// </summary>
internal sealed class RefSource(ulong processId)
{
    public const int Length = 16;
    public const ulong NumberMax = (1UL << (8 * HalfBytes)) - 1;

    private const int HalfBytes = 6;

    private long _counter;

    public string Next()
    {
        Span<byte> made = stackalloc byte[Length];
        Write(processId, (ulong)Interlocked.Increment(ref _counter), made);
        return Encoding.ASCII.GetString(made);
    }

    /// <summary>Writes the ref that the process makes of this number.</summary>
    public static void Write(ulong processId, ulong number, Span<byte> destination)
    {
        Span<byte> bytes = stackalloc byte[2 * HalfBytes];
        WriteHalf(processId, bytes);
        WriteHalf(number, bytes[HalfBytes..]);
        Base64Url.EncodeToUtf8(bytes, destination);
    }

    /// <summary>Of which number the process has made this ref; null if it has not.</summary>
    public static ulong? NumberOf(ReadOnlySpan<byte> made, ulong processId)
    {
        Span<byte> bytes = stackalloc byte[2 * HalfBytes];
        Span<byte> half = stackalloc byte[HalfBytes];
        WriteHalf(processId, half);
        return
            made.Length == Length
            && Base64Url.DecodeFromUtf8(made, bytes, out _, out var written) == OperationStatus.Done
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
