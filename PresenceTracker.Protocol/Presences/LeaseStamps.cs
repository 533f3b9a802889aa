using System.Buffers.Binary;

namespace PresenceTracker.Protocol.Presences;

/// <summary>When each part of a lease was last written. A renewal need not write the meta, and an update does not renew.</summary>
internal readonly record struct LeaseStamps(LeaseStamp Renewal, LeaseStamp Meta, LeaseStamp Visibility)
{
    public const int Bytes = 3 * sizeof(long);

    public LeaseStamp Latest => LeaseStamp.Max(Renewal, LeaseStamp.Max(Meta, Visibility));

    public static LeaseStamps All(LeaseStamp time) => new(time, time, time);

    public static LeaseStamps Read(ReadOnlySpan<byte> bytes) => new(At(bytes, 0), At(bytes, 1), At(bytes, 2));

    /// <summary>Whether a copy with these stamps has every write of one with the other stamps, or a later one.</summary>
    public bool Covers(LeaseStamps other) => Renewal >= other.Renewal && Meta >= other.Meta && Visibility >= other.Visibility;

    /// <summary>Writes lower bounds of the stamps that are not final yet.</summary>
    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Renewal.TicksMin);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[sizeof(long)..], Meta.TicksMin);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[(2 * sizeof(long))..], Visibility.TicksMin);
    }

    private static LeaseStamp At(ReadOnlySpan<byte> bytes, int index) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(bytes[(index * sizeof(long))..]));
}
