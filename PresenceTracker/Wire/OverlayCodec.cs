using Google.Protobuf;
using PresenceTracker.Protocol.Overlay;
using static PresenceTracker.Protocol.Overlay.OverlayMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the messages that maintain the overlay network (HyParView).</summary>
/// <remarks>
/// In a large cluster, each node relays changes to only a few neighbors. <c>ForwardJoin</c> introduces a new node, and <c>Shuffle</c>
/// exchanges known nodes. Both travel from neighbor to neighbor on a random walk. A token matches a reply to its request.
/// </remarks>
internal static class OverlayCodec
{
    public static MessageKind[] Kinds =>
        [
            Kind("oj", (in fields) => new Join(fields.Number(Schema.Join.TokenFieldNumber))),
            Kind("of", DecodeForwardJoin),
            Kind("on", DecodeNeighborRequest),
            Kind("or", DecodeNeighborReply),
            Kind("od", (in _) => new Disconnect()),
            Kind("ok", (in _) => new KeepLink()),
            Kind("os", DecodeShuffle),
            Kind("ot", DecodeShuffleReply),
        ];

    public static IMessage Encode(OverlayMessage message, NodeId sender) =>
        message switch
        {
            Join join => new Schema.Join { Token = join.Token },
            ForwardJoin walk => new Schema.ForwardJoin { Newcomer = NamesCodec.Encode(walk.Newcomer), HopsLeft = (uint)walk.HopsLeft },
            NeighborRequest request => new Schema.NeighborRequest { Token = request.Token, Priority = (uint)request.Priority },
            NeighborReply reply => new Schema.NeighborReply { Token = reply.Token, Granted = reply.IsGranted },
            Disconnect => new Schema.Disconnect(),
            KeepLink => new Schema.KeepLink(),
            Shuffle shuffle => new Schema.Shuffle
            {
                Origin = shuffle.Origin == sender ? null : NamesCodec.Encode(shuffle.Origin),
                Token = shuffle.Token,
                HopsLeft = (uint)shuffle.HopsLeft,
                Nodes = { shuffle.Nodes.Select(NamesCodec.Encode) },
            },
            ShuffleReply reply => new Schema.ShuffleReply { Token = reply.Token, Nodes = { reply.Nodes.Select(NamesCodec.Encode) } },
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };

    // The message is decoded before the sender, so that its error is the one that is reported.
    private static MessageKind Kind<T>(string manifest, FieldIndex.Decoder<T> decode)
        where T : OverlayMessage =>
        MessageKind.Of<T, OverlayEnvelope>(manifest, (in fields) => new(Message: decode(fields), From: SenderCodec.Decode(fields)));

    private static ForwardJoin DecodeForwardJoin(in FieldIndex fields) =>
        new(
            NamesCodec.DecodeNode(fields.Bytes(Schema.ForwardJoin.NewcomerFieldNumber, "a walk", "newcomer")),
            DecodeHops(fields, Schema.ForwardJoin.HopsLeftFieldNumber)
        );

    private static NeighborRequest DecodeNeighborRequest(in FieldIndex fields) =>
        new(
            fields.Number(Schema.NeighborRequest.TokenFieldNumber),
            (NeighborPriority)
                fields.Number(Schema.NeighborRequest.PriorityFieldNumber, 0, (int)NeighborPriority.High, "the priority of a request")
        );

    private static NeighborReply DecodeNeighborReply(in FieldIndex fields) =>
        new(fields.Number(Schema.NeighborReply.TokenFieldNumber), fields.Flag(Schema.NeighborReply.GrantedFieldNumber));

    private static Shuffle DecodeShuffle(in FieldIndex fields) =>
        new(
            fields.Optional(Schema.Shuffle.OriginFieldNumber, NamesCodec.DecodeNode) ?? SenderCodec.Decode(fields),
            fields.Number(Schema.Shuffle.TokenFieldNumber),
            DecodeHops(fields, Schema.Shuffle.HopsLeftFieldNumber),
            DecodeNodes(fields, Schema.Shuffle.NodesFieldNumber)
        );

    private static ShuffleReply DecodeShuffleReply(in FieldIndex fields) =>
        new(fields.Number(Schema.ShuffleReply.TokenFieldNumber), DecodeNodes(fields, Schema.ShuffleReply.NodesFieldNumber));

    // This is only a loose bound. The overlay core checks the exact length of a random walk.
    private static int DecodeHops(in FieldIndex fields, int field) => fields.Number(field, 0, WireLimits.HopsMax, "the hops of a walk");

    private static ImmutableArray<NodeId> DecodeNodes(in FieldIndex fields, int field) =>
        fields.All(field, WireLimits.ShuffledNodesMax, NamesCodec.DecodeNode);
}
