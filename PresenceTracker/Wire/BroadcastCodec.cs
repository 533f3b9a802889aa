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
    public static MessageKind[] Kinds =>
        [Kind("bg", DecodeGossip), Kind("bi", DecodeIHave), Kind("bt", DecodeGraft), Kind("bp", (in _, _) => new Prune())];

    public static IMessage Encode(BroadcastMessage message, NodeId sender) =>
        message switch
        {
            Gossip gossip => new Schema.Gossip
            {
                Id = Encode(gossip.Id, sender),
                Hops = (uint)gossip.Hops,
                Payload = UnsafeByteOperations.UnsafeWrap(gossip.Payload.AsMemory()),
            },
            IHave have => new Schema.IHave { Announcements = { have.Announcements.Select(announced => Encode(announced, sender)) } },
            Graft graft => new Schema.Graft { Missing = graft.Missing is { } missing ? Encode(missing, sender) : null },
            Prune => new Schema.Prune(),
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };

    private static MessageKind Kind<T>(string manifest, FieldIndex.Decoder<NodeId, T> decode)
        where T : BroadcastMessage => MessageKind.Of<T, BroadcastEnvelope>(manifest, (in fields) =>
        {
            var from = SenderCodec.Decode(fields);
            return new BroadcastEnvelope(from, decode(fields, from));
        });

    private static Gossip DecodeGossip(in FieldIndex fields, NodeId from) =>
        new(
            DecodeId(fields.Bytes(Schema.Gossip.IdFieldNumber, "a broadcast", "id"), from),
            DecodeHops(fields, Schema.Gossip.HopsFieldNumber),
            ImmutableCollectionsMarshal.AsImmutableArray(fields.Bytes(Schema.Gossip.PayloadFieldNumber).ToArray())
        );

    private static IHave DecodeIHave(in FieldIndex fields, NodeId from) =>
        new(fields.All(Schema.IHave.AnnouncementsFieldNumber, WireLimits.AnnouncementsMax, (in item) => DecodeAnnouncement(item, from)));

    private static Graft DecodeGraft(in FieldIndex fields, NodeId from) =>
        new(fields.Has(Schema.Graft.MissingFieldNumber) ? DecodeId(fields.Bytes(Schema.Graft.MissingFieldNumber), from) : null);

    private static Schema.BroadcastAnnouncement Encode(Announcement announced, NodeId sender) =>
        new() { Id = Encode(announced.Id, sender), Hops = (uint)announced.Hops };

    private static Schema.BroadcastId Encode(BroadcastId id, NodeId sender) =>
        new() { Origin = id.Origin == sender ? null : NamesCodec.Encode(id.Origin), Sequence = id.Sequence };

    private static Announcement DecodeAnnouncement(in FieldIndex fields, NodeId sender) =>
        new(
            DecodeId(fields.Bytes(Schema.BroadcastAnnouncement.IdFieldNumber, "an announcement", "id"), sender),
            DecodeHops(fields, Schema.BroadcastAnnouncement.HopsFieldNumber)
        );

    private static BroadcastId DecodeId(ReadOnlySpan<byte> message, NodeId sender)
    {
        var fields = new FieldIndex(message);
        var origin = fields.Optional(Schema.BroadcastId.OriginFieldNumber, NamesCodec.DecodeNode) ?? sender;
        return new BroadcastId(origin, fields.Number(Schema.BroadcastId.SequenceFieldNumber));
    }

    private static int DecodeHops(in FieldIndex fields, int field) =>
        fields.Number(field, 0, WireLimits.HopsMax, "the hops of a broadcast");
}
