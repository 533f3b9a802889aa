using Google.Protobuf;
using Schema = PresenceTracker.Wire.Schema;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>Encodes every message that a node can receive, including those that only release 0.2 sends.</summary>
internal static class WireBytes
{
    public static byte[] Of(PresenceSerializer serializer, object envelope) =>
        envelope switch
        {
            DeliveryEnvelope(var from, DeliveryMessage.LinkRequest request) => SenderCodec.Prepend(from, Encode(request)),
            DeliveryEnvelope(var from, DeliveryMessage.LinkOffer offer) => SenderCodec.Prepend(from, Encode(offer)),
            _ => serializer.ToBinary(envelope),
        };

    private static Schema.LinkRequest Encode(DeliveryMessage.LinkRequest request) => new() { Token = request.Token };

    private static Schema.LinkOffer Encode(DeliveryMessage.LinkOffer offer) =>
        new()
        {
            Token = offer.Token,
            Port = (uint)offer.Port,
            Key = ByteString.CopyFrom(offer.Key.Span),
            Certificate = ByteString.CopyFrom(offer.Certificate.Span),
        };
}
