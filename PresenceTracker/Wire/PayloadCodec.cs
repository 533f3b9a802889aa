using System.Runtime.InteropServices;
using Google.Protobuf;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes broadcast payloads. The origin encodes a payload once, and relays forward its bytes unchanged.</summary>
/// <remarks>
/// A payload is a membership announcement, or the presence changes (<c>Dots</c> on the wire) of a replica: one shard of one node.
/// </remarks>
internal static class PayloadCodec
{
    /// <param name="origin">The node that starts the broadcast.</param>
    public static ImmutableArray<byte> Encode(ReplicaChanges changes, NodeId origin) =>
        Encode(new() { Replica = NamesCodec.Encode(changes.Replica, origin), Dots = ChangesCodec.Encode(changes, isBrief: false) });

    /// <param name="origin">The node that starts the broadcast, which is also the announcement's sender.</param>
    public static ImmutableArray<byte> Encode(MembershipMessage.Announcement announcement, NodeId origin) =>
        Encode(new() { Announcement = ByteString.CopyFrom(MembershipCodec.Encode(new MembershipEnvelope(origin.Address, announcement))) });

    /// <returns>A <see cref="ReplicaChanges"/>, or a <see cref="MembershipEnvelope"/> of the origin.</returns>
    /// <exception cref="WireFormatException">The payload is malformed.</exception>
    public static object Decode(ImmutableArray<byte> payload, NodeId origin)
    {
        var fields = new FieldIndex(payload.AsSpan());
        if (fields.Has(Schema.BroadcastPayload.DotsFieldNumber))
        {
            var replica = NamesCodec.DecodeReplica(
                fields.Bytes(Schema.BroadcastPayload.ReplicaFieldNumber, "a broadcast of dots", "replica"),
                origin
            );
            return ChangesCodec.Decode(fields.Bytes(Schema.BroadcastPayload.DotsFieldNumber), replica);
        }

        if (!fields.Has(Schema.BroadcastPayload.AnnouncementFieldNumber))
        {
            throw new WireFormatException("a broadcast with an unknown payload");
        }

        var announcement = fields.Bytes(Schema.BroadcastPayload.AnnouncementFieldNumber);
        var envelope = ProbeCodec.DecodeAnnouncement(new FieldIndex(announcement));
        if (envelope.FromAddress != origin.Address)
            throw new WireFormatException($"a broadcast of {origin} contains a message from {envelope.FromAddress}");

        return envelope with
        {
            Bytes = announcement.Length,
        };
    }

    private static ImmutableArray<byte> Encode(Schema.BroadcastPayload payload) =>
        ImmutableCollectionsMarshal.AsImmutableArray(payload.ToByteArray());
}
