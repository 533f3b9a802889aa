using Google.Protobuf;
using PresenceTracker.Protocol.Time;
using static PresenceTracker.Protocol.Membership.MembershipMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the failure detector's messages. Fields that they share have the same number in all of them.</summary>
/// <remarks>
/// A token matches a reply to its ping. <c>Root</c> is a hash of the sender's replication progress. An accuser is the node whose ping went
/// unanswered, and the suspected node raises its refutation number to prove that it is alive.
/// </remarks>
internal static class ProbeCodec
{
    public static MessageKind[] Kinds =>
        [
            Kind("mp", "a ping", (in fields, self) =>
                new Ping(TokenOf(fields), self, UpdatesOf(fields), RootOf(fields)) { Clock = MembershipCodec.DecodeClock(fields) }
            ),
            Kind("mq", "a ping request", DecodePingRequest),
            MessageKind.Of<Ack, MembershipEnvelope>("ma", DecodeAck),
            Kind("mk", "a nack", (in fields, self) => new Nack(TokenOf(fields), self, UpdatesOf(fields))),
            MessageKind.Of<Announcement, MembershipEnvelope>("mt", DecodeAnnouncement),
        ];

    /// <param name="memoryMib">The memory usage of this process, which only an ack carries, like its load.</param>
    public static IMessage Encode(MembershipMessage message, int memoryMib = 0, bool isOverloaded = false) =>
        message switch
        {
            Ping ping => EncodeShared(ping.Self, ping.Updates, ping.Token, ping.Root, ping.Clock),
            PingRequest request => new Schema.PingRequest
            {
                Self = MembershipCodec.Encode(request.Self),
                Token = request.Token,
                Target = NamesCodec.Encode(request.Target),
                Updates = { request.Updates.Select(Encode) },
            },
            Ack ack => EncodeAck(ack, memoryMib, isOverloaded),
            Nack nack => EncodeShared(nack.Self, nack.Updates, nack.Token),
            Announcement announcement => EncodeShared(announcement.Self, announcement.Updates),
            _ => throw new WireFormatException($"{message.GetType()} is not part of the wire format"),
        };

    public static MembershipEnvelope DecodeAnnouncement(in FieldIndex fields) =>
        Decode(fields, "an announcement", (in fields, self) => new Announcement(self, UpdatesOf(fields)));

    private static MessageKind Kind<T>(string manifest, string name, FieldIndex.Decoder<NodeRecord, T> decode)
        where T : MembershipMessage => MessageKind.Of<T, MembershipEnvelope>(manifest, (in fields) => Decode(fields, name, decode));

    /// <param name="name">What error messages call the message.</param>
    private static MembershipEnvelope Decode(in FieldIndex fields, string name, FieldIndex.Decoder<NodeRecord, MembershipMessage> decode)
    {
        var self = MembershipCodec.DecodeSelf(fields, name);
        var message = decode(fields, self);
        return new(fields.Optional(Schema.Ping.FromFieldNumber, NamesCodec.DecodeAddress) ?? self.Node.Address, message);
    }

    private static PingRequest DecodePingRequest(in FieldIndex fields, NodeRecord self)
    {
        var target = NamesCodec.DecodeNode(fields.Bytes(Schema.PingRequest.TargetFieldNumber, "a ping request", "target"));
        return new(TokenOf(fields), self, target, UpdatesOf(fields));
    }

    private static MembershipEnvelope DecodeAck(in FieldIndex fields)
    {
        var neighbors = fields.All(Schema.Ack.NeighborsFieldNumber, WireLimits.NeighborsMax, NamesCodec.DecodeAddress);
        var ack = Decode(fields, "an ack", (in fields, self) =>
            new Ack(TokenOf(fields), self, UpdatesOf(fields), RootOf(fields), neighbors) { Clock = MembershipCodec.DecodeClock(fields) }
        );
        return ack with
        {
            MemoryMib = fields.Number(Schema.Ack.MemoryMibFieldNumber, 0, int.MaxValue, "the memory of a process"),
            IsOverloaded = fields.Flag(Schema.Ack.OverloadedFieldNumber),
        };
    }

    private static ulong TokenOf(in FieldIndex fields) => fields.Number(Schema.Ping.TokenFieldNumber);

    private static ulong? RootOf(in FieldIndex fields) =>
        fields.Has(Schema.Ping.RootFieldNumber) ? fields.Fixed64(Schema.Ping.RootFieldNumber) : null;

    private static ImmutableArray<MemberUpdate> UpdatesOf(in FieldIndex fields) =>
        fields.All(Schema.Ping.UpdatesFieldNumber, WireLimits.UpdatesMax, DecodeUpdate);

    // An ack has all fields of a ping, a nack and an announcement. Unset fields are not written, so it can encode those too.
    private static Schema.Ack EncodeShared(
        NodeRecord self,
        ImmutableArray<MemberUpdate> updates,
        ulong token = 0,
        ulong? root = null,
        LeaseStamp clock = default
    )
    {
        var encoded = new Schema.Ack
        {
            Self = MembershipCodec.Encode(self),
            Token = token,
            Clock = (ulong)clock.Ticks,
        };
        encoded.Updates.AddRange(updates.Select(Encode));
        if (root is { } hash)
            encoded.Root = hash;
        return encoded;
    }

    private static Schema.Ack EncodeAck(Ack ack, int memoryMib, bool isOverloaded)
    {
        var encoded = EncodeShared(ack.Self, ack.Updates, ack.Token, ack.Root, ack.Clock);
        encoded.MemoryMib = (uint)memoryMib;
        encoded.Overloaded = isOverloaded;
        if (!ack.Neighbors.IsDefault)
            encoded.Neighbors.AddRange(ack.Neighbors);
        return encoded;
    }

    private static Schema.MemberUpdate Encode(MemberUpdate update) =>
        new()
        {
            Node = NamesCodec.Encode(update.Node),
            Refutation = update.Refutation,
            Kind = (uint)update.Kind,
            Accuser = update.Accuser ?? "",
        };

    private static MemberUpdate DecodeUpdate(in FieldIndex fields)
    {
        var node = NamesCodec.DecodeNode(fields.Bytes(Schema.MemberUpdate.NodeFieldNumber, "an update", "node"));
        var kind = (UpdateKind)
            fields.Number(Schema.MemberUpdate.KindFieldNumber, (int)UpdateKind.Alive, (int)UpdateKind.Left, "the kind of an update");
        var accuser = fields.Optional(Schema.MemberUpdate.AccuserFieldNumber, NamesCodec.DecodeAddress);
        return (kind == UpdateKind.Suspect) == (accuser is not null)
            ? new MemberUpdate(node, fields.Number(Schema.MemberUpdate.RefutationFieldNumber), kind, accuser)
            : throw new WireFormatException($"an update of kind {kind} {(accuser is null ? "without" : "with")} an accuser");
    }
}
