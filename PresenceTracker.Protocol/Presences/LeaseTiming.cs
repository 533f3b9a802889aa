using System.Buffers.Binary;

namespace PresenceTracker.Protocol.Presences;

/// <summary>What another node needs to adopt a lease. Only the holder knows its expiry, because renewals are not replicated.</summary>
/// <param name="Duration">In whole milliseconds. Zero if the presence comes from a node of 0.14, or has passed through one.</param>
/// <param name="OutlivesNode">False if the holder has opted out, so that the lease ends with it.</param>
/// <param name="ExpiresBy">An upper bound of the expiry, at most <see cref="LatenessMax"/> after it. Only a long lease has one.</param>
internal readonly record struct LeaseTiming(TimeSpan Duration, bool OutlivesNode, LeaseStamp ExpiresBy = default)
{
    public const int Bytes = sizeof(int) + sizeof(long);

    /// <summary>How much later than its holder an adopter may end a lease, if that is less than the lease's duration.</summary>
    public static readonly TimeSpan LatenessMax = TimeSpan.FromMinutes(5);

    public bool IsLong => Duration > LatenessMax;

    public static LeaseTiming Read(ReadOnlySpan<byte> bytes)
    {
        // The sign of the duration is the flag.
        var milliseconds = BinaryPrimitives.ReadInt32LittleEndian(bytes);
        var expiresBy = new LeaseStamp(BinaryPrimitives.ReadInt64LittleEndian(bytes[sizeof(int)..]));
        return new(TimeSpan.FromMilliseconds(Math.Abs(milliseconds)), OutlivesNode: milliseconds > 0, expiresBy);
    }

    public void Write(Span<byte> bytes)
    {
        var milliseconds = (int)Duration.TotalMilliseconds;
        BinaryPrimitives.WriteInt32LittleEndian(bytes, OutlivesNode ? milliseconds : -milliseconds);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[sizeof(int)..], ExpiresBy.Ticks);
    }

    /// <summary>Returns the most time that the lease can have left, if its holder renews it no more from now on.</summary>
    public TimeSpan RemainingAt(LeaseStamp now) => IsLong && ExpiresBy - now < Duration ? ExpiresBy - now : Duration;
}
