using System.Buffers.Binary;

namespace PresenceTracker.Protocol.Presences;

/// <summary>
/// Orders the members of a hub's room, and the metas of one member's connections. Both values are hybrid logical clocks in UTC ticks. The
/// default means that the presence did not enter as a room's member.
/// </summary>
/// <param name="JoinedAt">When the member entered. All its connections have the same value, so a page reload keeps the place.</param>
/// <param name="MetaSetAt">When the hub was called with this meta. Publishing it can be deferred, or repeated after a reconnect.</param>
internal readonly record struct RoomPlace(long JoinedAt, long MetaSetAt)
{
    public const int Bytes = 2 * sizeof(long);

    public bool IsSet => JoinedAt != 0;

    public static RoomPlace Read(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadInt64LittleEndian(bytes[sizeof(long)..]));

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, JoinedAt);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[sizeof(long)..], MetaSetAt);
    }
}
