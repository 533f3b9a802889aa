using System.Buffers.Binary;
using PresenceTracker.Protocol.Messages;
using PresenceTracker.Wire;

namespace PresenceTracker.Messages;

/// <summary>
/// Encodes a barrier: a request to a node and its reply, which echoes the request's number (round). Both use the same ordered streams as
/// application messages, so the reply proves that no earlier message is in transit either way.
/// </summary>
internal static class BarrierCodec
{
    public const string RequestChannel = "presence:barrier";
    public const string ReplyChannel = "presence:barrier-reply";

    public static byte[] Encode(DeliveryEffect.SendBarrier barrier)
    {
        var round = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(round, barrier.Round);
        return MessageCodec.Encode(barrier.IsReply ? ReplyChannel : RequestChannel, round);
    }

    /// <exception cref="WireFormatException">The payload is not a round number.</exception>
    public static DeliveryInput.BarrierReceived Decode(NodeId from, string channel, ReadOnlySpan<byte> payload) =>
        payload.Length == sizeof(ulong)
            ? new DeliveryInput.BarrierReceived(from, BinaryPrimitives.ReadUInt64LittleEndian(payload), IsReply: channel == ReplyChannel)
            : throw new WireFormatException("the round of a barrier does not have 8 bytes");
}
