using System.Buffers.Binary;

namespace PresenceTracker.Protocol.Presences;

/// <summary>
/// Orders the members of a hub's room, and the metas of one member's connections. The values are hybrid logical clocks in UTC ticks. The
/// default means that the presence did not enter as a room's member.
/// </summary>
/// <param name="JoinedAt">When the member entered. All its connections have the same value, so a page reload keeps the place.</param>
/// <param name="MetaSetAt">When the hub was called with this meta. Publishing it can be deferred, or repeated after a reconnect.</param>
/// <param name="AdmittedAt">The <paramref name="MetaSetAt"/> of the member's latest entry. An update keeps it.</param>
internal readonly record struct RoomPlace(long JoinedAt, long MetaSetAt, long AdmittedAt = 0)
{
    public const int Bytes = 3 * sizeof(long);

    public bool IsSet => JoinedAt != 0;

    public static RoomPlace Read(ReadOnlySpan<byte> bytes) =>
        new(
            BinaryPrimitives.ReadInt64LittleEndian(bytes),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[sizeof(long)..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[(2 * sizeof(long))..])
        );

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, JoinedAt);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[sizeof(long)..], MetaSetAt);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[(2 * sizeof(long))..], AdmittedAt);
    }
}
