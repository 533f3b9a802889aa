using Google.Protobuf;
using PresenceTracker.Protocol.Messages;
using static PresenceTracker.Protocol.Messages.DeliveryMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the frames and acknowledgements that deliver application messages between nodes.</summary>
/// <remarks>
/// A frame is numbered within its sender's stream, and carries parts: whole messages, or pieces of long ones. <c>Received</c> acknowledges
/// frames, and <c>Ask</c> requests that. A part marked as group news lists the topics and groups whose messages a node wants, and
/// <c>GroupsKnown</c> acknowledges it.
/// </remarks>
internal static class DeliveryCodec
{
    public static MessageKind[] Kinds =>
        [
            Kind("df", DecodeFrame),
            Kind("dr", DecodeReceived),
            Kind("da", (in fields) => new Ask(fields.Number(Schema.Ask.StreamFieldNumber), fields.Number(Schema.Ask.SequenceFieldNumber))),
            Kind("dg", (in fields) => new GroupsKnown(fields.Number(Schema.GroupsKnown.VersionFieldNumber))),
        ];

    public static IMessage Encode(DeliveryMessage message) =>
        message switch
        {
            Frame frame => new Schema.Frame
            {
                Stream = frame.Stream,
                Sequence = frame.Sequence,
                Parts = { frame.Parts.Select(Encode) },
                FollowsGap = frame.FollowsGap,
                IsLast = frame.IsLast,
            },
            Received received => new Schema.Received
            {
                Stream = received.Stream,
                Sequence = received.Sequence,
                IsMissing = received.IsMissing,
            },
            GroupsKnown known => new Schema.GroupsKnown { Version = known.Version },
            Ask ask => new Schema.Ask { Stream = ask.Stream, Sequence = ask.Sequence },
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };

    private static MessageKind Kind<T>(string manifest, FieldIndex.Decoder<T> decode)
        where T : DeliveryMessage =>
        MessageKind.Of<T, DeliveryEnvelope>(manifest, (in fields) => new(SenderCodec.Decode(fields), decode(fields)));

    private static Frame DecodeFrame(in FieldIndex fields) =>
        new(
            fields.Number(Schema.Frame.StreamFieldNumber),
            fields.Number(Schema.Frame.SequenceFieldNumber),
            fields.All(Schema.Frame.PartsFieldNumber, WireLimits.MessagePartsMax, DecodePart)
        )
        {
            FollowsGap = fields.Flag(Schema.Frame.FollowsGapFieldNumber),
            IsLast = fields.Flag(Schema.Frame.IsLastFieldNumber),
        };

    private static Received DecodeReceived(in FieldIndex fields) =>
        new(
            fields.Number(Schema.Received.StreamFieldNumber),
            fields.Number(Schema.Received.SequenceFieldNumber),
            fields.Flag(Schema.Received.IsMissingFieldNumber)
        );

    // Wrapping without a copy is safe, because the content is serialized immediately and never modified.
    private static Schema.MessagePart Encode(MessagePart part) =>
        new()
        {
            StartsAt = (uint)part.StartsAt,
            RestBytes = (uint)part.RestBytes,
            Content = UnsafeByteOperations.UnsafeWrap(part.Content),
            IsGroupNews = part.IsGroupNews,
        };

    private static MessagePart DecodePart(in FieldIndex fields) =>
        new(
            fields.Number(Schema.MessagePart.StartsAtFieldNumber, 0, int.MaxValue, "the start of a part"),
            fields.Number(Schema.MessagePart.RestBytesFieldNumber, 0, int.MaxValue, "the rest of a message"),
            fields.Bytes(Schema.MessagePart.ContentFieldNumber).ToArray(),
            fields.Flag(Schema.MessagePart.IsGroupNewsFieldNumber)
        );
}
