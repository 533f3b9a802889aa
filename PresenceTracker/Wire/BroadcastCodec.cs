using System.Runtime.InteropServices;
using Google.Protobuf;
using PresenceTracker.Protocol.Broadcast;
using static PresenceTracker.Protocol.Broadcast.BroadcastMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes broadcast (Plumtree) messages. Their payloads are opaque here: see <see cref="PayloadCodec"/>.</summary>
/// <remarks>
/// <c>Gossip</c> carries a payload along the broadcast tree, and <c>IHave</c> announces only its id. <c>Graft</c> adds a link to the tree,
/// and <c>Prune</c> removes one.
/// </remarks>
internal static class BroadcastCodec
{
    public static IMessage Encode(BroadcastEnvelope envelope)
    {
        var sender = envelope.From;
        var from = NamesCodec.Encode(sender);
        return envelope.Message switch
        {
            Gossip gossip => new Schema.Gossip
            {
                From = from,
                Id = Encode(gossip.Id, sender),
                Hops = (uint)gossip.Hops,
                Payload = UnsafeByteOperations.UnsafeWrap(gossip.Payload.AsMemory()),
            },
            IHave have => new Schema.IHave
            {
                From = from,
                Announcements = { have.Announcements.Select(announced => Encode(announced, sender)) },
            },
            Graft graft => new Schema.Graft { From = from, Missing = graft.Missing is { } missing ? Encode(missing, sender) : null },
            Prune => new Schema.Prune { From = from },
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };
    }

    public static BroadcastEnvelope DecodeGossip(in FieldIndex fields)
    {
        var from = NamesCodec.DecodeSender(fields);
        return new BroadcastEnvelope(
            from,
            new Gossip(
                DecodeId(fields.Bytes(Schema.Gossip.IdFieldNumber, "a broadcast", "id"), from),
                DecodeHops(fields, Schema.Gossip.HopsFieldNumber),
                ImmutableCollectionsMarshal.AsImmutableArray(fields.Bytes(Schema.Gossip.PayloadFieldNumber).ToArray())
            )
        );
    }

    public static BroadcastEnvelope DecodeIHave(in FieldIndex fields)
    {
        var from = NamesCodec.DecodeSender(fields);
        return new BroadcastEnvelope(
            from,
            new IHave(
                fields.All(Schema.IHave.AnnouncementsFieldNumber, WireLimits.AnnouncementsMax, element => DecodeAnnouncement(element, from))
            )
        );
    }

    public static BroadcastEnvelope DecodeGraft(in FieldIndex fields)
    {
        var from = NamesCodec.DecodeSender(fields);
        return new BroadcastEnvelope(
            from,
            new Graft(fields.Has(Schema.Graft.MissingFieldNumber) ? DecodeId(fields.Bytes(Schema.Graft.MissingFieldNumber), from) : null)
        );
    }

    public static BroadcastEnvelope DecodePrune(in FieldIndex fields) => new(NamesCodec.DecodeSender(fields), new Prune());

    private static Schema.BroadcastAnnouncement Encode(Announcement announced, NodeId sender) =>
        new() { Id = Encode(announced.Id, sender), Hops = (uint)announced.Hops };

    private static Schema.BroadcastId Encode(BroadcastId id, NodeId sender) =>
        new() { Origin = id.Origin == sender ? null : NamesCodec.Encode(id.Origin), Sequence = id.Sequence };

    private static Announcement DecodeAnnouncement(ReadOnlySpan<byte> message, NodeId sender)
    {
        var fields = new FieldIndex(message);
        return new Announcement(
            DecodeId(fields.Bytes(Schema.BroadcastAnnouncement.IdFieldNumber, "an announcement", "id"), sender),
            DecodeHops(fields, Schema.BroadcastAnnouncement.HopsFieldNumber)
        );
    }

    private static BroadcastId DecodeId(ReadOnlySpan<byte> message, NodeId sender)
    {
        var fields = new FieldIndex(message);
        return new BroadcastId(
            fields.Has(Schema.BroadcastId.OriginFieldNumber)
                ? NamesCodec.DecodeNode(fields.Bytes(Schema.BroadcastId.OriginFieldNumber))
                : sender,
            fields.Number(Schema.BroadcastId.SequenceFieldNumber)
        );
    }

    private static int DecodeHops(in FieldIndex fields, int field) =>
        fields.Number(field, 0, WireLimits.HopsMax, "the hops of a broadcast");
}
