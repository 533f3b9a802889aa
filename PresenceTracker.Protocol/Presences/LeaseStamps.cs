using System.Buffers.Binary;

namespace PresenceTracker.Protocol.Presences;

/// <summary>
/// When each part of a lease was last written, on the <see cref="LeaseClock"/>. The parts are separate last-writer-wins registers, because
/// a renewal need not write the meta, and an update does not renew. The default means unknown: the copy has come from a node of 0.12.
/// </summary>
internal readonly record struct LeaseStamps(MonotonicTime Renewal, MonotonicTime Meta, MonotonicTime Visibility)
{
    public const int Bytes = 3 * sizeof(long);

    public bool IsKnown => this != default;

    public MonotonicTime Latest => MonotonicTime.Max(Renewal, MonotonicTime.Max(Meta, Visibility));

    public static LeaseStamps All(MonotonicTime time) => new(time, time, time);

    public static LeaseStamps Read(ReadOnlySpan<byte> bytes) => new(At(bytes, 0), At(bytes, 1), At(bytes, 2));

    /// <summary>Whether a copy with these stamps has every write of one with the other stamps, or a later one.</summary>
    public bool Covers(LeaseStamps other) => Renewal >= other.Renewal && Meta >= other.Meta && Visibility >= other.Visibility;

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Renewal.Ticks);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[sizeof(long)..], Meta.Ticks);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[(2 * sizeof(long))..], Visibility.Ticks);
    }

    private static MonotonicTime At(ReadOnlySpan<byte> bytes, int index) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(bytes[(index * sizeof(long))..]));
}
