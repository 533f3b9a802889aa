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
    public static IMessage Encode(OverlayEnvelope envelope)
    {
        var from = NamesCodec.Encode(envelope.From);
        return envelope.Message switch
        {
            Join join => new Schema.Join { From = from, Token = join.Token },
            ForwardJoin walk => new Schema.ForwardJoin
            {
                From = from,
                Newcomer = NamesCodec.Encode(walk.Newcomer),
                HopsLeft = (uint)walk.HopsLeft,
            },
            NeighborRequest request => new Schema.NeighborRequest
            {
                From = from,
                Token = request.Token,
                Priority = (uint)request.Priority,
            },
            NeighborReply reply => new Schema.NeighborReply
            {
                From = from,
                Token = reply.Token,
                Granted = reply.IsGranted,
            },
            Disconnect => new Schema.Disconnect { From = from },
            KeepLink => new Schema.KeepLink { From = from },
            Shuffle shuffle => new Schema.Shuffle
            {
                From = from,
                Origin = shuffle.Origin == envelope.From ? null : NamesCodec.Encode(shuffle.Origin),
                Token = shuffle.Token,
                HopsLeft = (uint)shuffle.HopsLeft,
                Nodes = { shuffle.Nodes.Select(NamesCodec.Encode) },
            },
            ShuffleReply reply => new Schema.ShuffleReply
            {
                From = from,
                Token = reply.Token,
                Nodes = { reply.Nodes.Select(NamesCodec.Encode) },
            },
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };
    }

    public static OverlayEnvelope DecodeJoin(in FieldIndex fields) =>
        EnvelopeOf(fields, new Join(fields.Number(Schema.Join.TokenFieldNumber)));

    public static OverlayEnvelope DecodeForwardJoin(in FieldIndex fields) =>
        EnvelopeOf(
            fields,
            new ForwardJoin(
                NamesCodec.DecodeNode(fields.Bytes(Schema.ForwardJoin.NewcomerFieldNumber, "a walk", "newcomer")),
                DecodeHops(fields, Schema.ForwardJoin.HopsLeftFieldNumber)
            )
        );

    public static OverlayEnvelope DecodeNeighborRequest(in FieldIndex fields) =>
        EnvelopeOf(
            fields,
            new NeighborRequest(
                fields.Number(Schema.NeighborRequest.TokenFieldNumber),
                (NeighborPriority)
                    fields.Number(Schema.NeighborRequest.PriorityFieldNumber, 0, (int)NeighborPriority.High, "the priority of a request")
            )
        );

    public static OverlayEnvelope DecodeNeighborReply(in FieldIndex fields) =>
        EnvelopeOf(
            fields,
            new NeighborReply(fields.Number(Schema.NeighborReply.TokenFieldNumber), fields.Flag(Schema.NeighborReply.GrantedFieldNumber))
        );

    public static OverlayEnvelope DecodeDisconnect(in FieldIndex fields) => EnvelopeOf(fields, new Disconnect());

    public static OverlayEnvelope DecodeKeepLink(in FieldIndex fields) => EnvelopeOf(fields, new KeepLink());

    public static OverlayEnvelope DecodeShuffle(in FieldIndex fields) =>
        EnvelopeOf(
            fields,
            new Shuffle(
                fields.Has(Schema.Shuffle.OriginFieldNumber)
                    ? NamesCodec.DecodeNode(fields.Bytes(Schema.Shuffle.OriginFieldNumber))
                    : NamesCodec.DecodeSender(fields),
                fields.Number(Schema.Shuffle.TokenFieldNumber),
                DecodeHops(fields, Schema.Shuffle.HopsLeftFieldNumber),
                DecodeNodes(fields, Schema.Shuffle.NodesFieldNumber)
            )
        );

    public static OverlayEnvelope DecodeShuffleReply(in FieldIndex fields) =>
        EnvelopeOf(
            fields,
            new ShuffleReply(fields.Number(Schema.ShuffleReply.TokenFieldNumber), DecodeNodes(fields, Schema.ShuffleReply.NodesFieldNumber))
        );

    private static OverlayEnvelope EnvelopeOf(in FieldIndex fields, OverlayMessage message) =>
        new(NamesCodec.DecodeSender(fields), message);

    // This is only a loose bound. The overlay core checks the exact length of a random walk.
    private static int DecodeHops(in FieldIndex fields, int field) => fields.Number(field, 0, WireLimits.HopsMax, "the hops of a walk");

    private static ImmutableArray<NodeId> DecodeNodes(in FieldIndex fields, int field) =>
        fields.All(field, WireLimits.ShuffledNodesMax, NamesCodec.DecodeNode);
}
