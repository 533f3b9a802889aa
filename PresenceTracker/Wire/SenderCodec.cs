using Google.Protobuf;

namespace PresenceTracker.Wire;

/// <summary>
/// Encodes and decodes the sender, which is field 1 of every message between nodes. The other codecs leave that field unset. Protobuf
/// messages can be concatenated, so the sender is written first, as a <c>KeepLink</c> (only a node id in field 1) or a <c>Leaving</c>
/// (an address in field 1), followed by the body.
/// </summary>
internal static class SenderCodec
{
    /// <param name="isBrief">Whether to write a hash of the sender's id, for a receiver that knows the sender.</param>
    public static byte[] Prepend(NodeId sender, IMessage body, bool isBrief = false) =>
        Concat(new Schema.KeepLink { From = isBrief ? new() { Hash = KnownSenders.HashOf(sender) } : NamesCodec.Encode(sender) }, body);

    /// <summary>Membership messages identify their sender by its address.</summary>
    public static byte[] Prepend(string address, IMessage body) => Concat(new Schema.Leaving { From = address }, body);

    /// <param name="known">Resolves the hash of a sender; null if the message must have a full node id.</param>
    public static NodeId Decode(in FieldIndex fields, KnownSenders? known = null)
    {
        var sender = fields.Bytes(Schema.KeepLink.FromFieldNumber, "a message", "sender");
        var node = new FieldIndex(sender);
        return known is not null && node.Has(Schema.Node.HashFieldNumber)
            ? known.Find(node.Fixed64(Schema.Node.HashFieldNumber))
            : NamesCodec.DecodeNode(sender);
    }

    private static byte[] Concat(IMessage sender, IMessage body)
    {
        var senderBytes = sender.CalculateSize();
        var bytes = new byte[senderBytes + body.CalculateSize()];
        sender.WriteTo(bytes.AsSpan(0, senderBytes));
        body.WriteTo(bytes.AsSpan(senderBytes));
        return bytes;
    }
}
