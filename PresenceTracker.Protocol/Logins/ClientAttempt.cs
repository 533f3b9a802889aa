using System.Buffers.Binary;

namespace PresenceTracker.Protocol.Logins;

/// <summary>One connection of a client that has an ID. The default value stands for a connection without one.</summary>
/// <param name="Client">A hash of the client ID, the user ID and the key. Never 0 for a client with an ID.</param>
/// <param name="Endpoint">A hash of the hub's route. A client can have one connection to each.</param>
/// <param name="Number">Rises with each connection attempt; 0 if the client does not number them.</param>
/// <param name="Arrival">Orders connections with equal numbers. It is about the time of the login, in seconds.</param>
internal readonly record struct ClientAttempt(ulong Client, uint Endpoint, uint Number, uint Arrival = 0)
{
    public const int Bytes = 20;

    public static ClientAttempt Read(ReadOnlySpan<byte> bytes) =>
        new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[16..])
        );

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Client);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[8..], Endpoint);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[12..], Number);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[16..], Arrival);
    }

    public bool HasSameClient(ClientAttempt other) => Client != 0 && Client == other.Client;

    /// <summary>Whether both are connections of one client to one endpoint, of which only the latest may stay.</summary>
    public bool CompetesWith(ClientAttempt other) => HasSameClient(other) && Endpoint == other.Endpoint;
}
