using Google.Protobuf;
using static PresenceTracker.Protocol.Membership.MembershipMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the handshake between two nodes.</summary>
/// <remarks>
/// A node sends <c>Hello</c>, and gets <c>Welcome</c> or <c>Refused</c>. A proof shows that the sender has the cluster's token. During a
/// token rotation, there are two proofs.
/// </remarks>
internal static class HandshakeCodec
{
    // The size that a sender estimates for each member, excluding its address.
    private const int NodeBytes = 32;

    // The same in a hello and in a welcome.
    private const int OptionalProofField = Schema.Hello.OptionalProofFieldNumber;

    public static MessageKind[] Kinds =>
        [
            MessageKind.Of<Hello, MembershipEnvelope>("mh", DecodeHello),
            MembershipCodec.Kind("mw", "a welcome", DecodeWelcome),
            MembershipCodec.Kind("mr", "a refusal", DecodeRefused),
        ];

    public static Schema.Hello Encode(Hello hello)
    {
        var encoded = new Schema.Hello
        {
            Self = MembershipCodec.Encode(hello.Self),
            Target = hello.Target,
            ProtocolVersion = hello.Versions.Newest,
            ClusterName = hello.ClusterName,
            ShardCount = (uint)hello.ShardCount,
            Clock = (ulong)hello.Clock.Ticks,
        };
        if (hello.Versions.Oldest != hello.Versions.Newest)
        {
            encoded.OldestProtocolVersion = hello.Versions.Oldest;
        }

        if (hello.IsProofOptional)
            encoded.OptionalProof = ByteString.CopyFrom(hello.Proof.AsSpan());
        else
            EncodeProof(hello.Proof, first => encoded.Proof = first, second => encoded.SecondProof = second);
        return encoded;
    }

    public static Schema.Welcome Encode(Welcome welcome)
    {
        var encoded = new Schema.Welcome
        {
            Self = MembershipCodec.Encode(welcome.Self),
            Target = welcome.Target,
            // Nonzero if the sender knows a newer id for the joining node's address. The counter in that node's id must then exceed it.
            KnownCounter = welcome.KnownCounter,
            Clock = (ulong)welcome.Clock.Ticks,
            Members = { welcome.Members.Select(NamesCodec.Encode) },
        };
        if (welcome.IsProofOptional)
            encoded.OptionalProof = ByteString.CopyFrom(welcome.Proof.AsSpan());
        else
            EncodeProof(welcome.Proof, first => encoded.Proof = first, second => encoded.SecondProof = second);
        return encoded;
    }

    public static Schema.Refused Encode(Refused refused) =>
        new()
        {
            Setting = refused.Setting,
            Expected = refused.Expected,
            Received = refused.Received,
        };

    private static MembershipEnvelope DecodeHello(in FieldIndex fields)
    {
        var newest = DecodeVersion(fields.Number(Schema.Hello.ProtocolVersionFieldNumber));
        var hello = new Hello(
            MembershipCodec.DecodeSelf(fields, "a hello"),
            NamesCodec.DecodeAddress(fields.Bytes(Schema.Hello.TargetFieldNumber, "a hello", "target")),
            new ProtocolVersions(DecodeVersion(fields.OptionalNumber(Schema.Hello.OldestProtocolVersionFieldNumber) ?? newest), newest),
            fields.Text(Schema.Hello.ClusterNameFieldNumber, WireLimits.ClusterNameBytesMax, "a cluster name"),
            // Any count is decoded, so that the membership core can report a mismatch to the joining node.
            fields.Number(Schema.Hello.ShardCountFieldNumber, 0, int.MaxValue, "a shard count"),
            DecodeProof(fields, Schema.Hello.ProofFieldNumber, Schema.Hello.SecondProofFieldNumber)
        )
        {
            IsProofOptional = fields.Has(OptionalProofField),
            Clock = MembershipCodec.DecodeClock(fields),
        };
        return MembershipCodec.EnvelopeOf(fields, "a hello", hello);
    }

    private static Welcome DecodeWelcome(in FieldIndex fields)
    {
        var memberBytes = 0;
        var members = fields.All(Schema.Welcome.MembersFieldNumber, WireLimits.NodesMax, element =>
        {
            var member = NamesCodec.DecodeNode(element);
            memberBytes += NodeBytes + member.Address.Length;

            // Reject a list that is longer than any sender produces, before it is decoded into much larger objects.
            return memberBytes <= WireLimits.MembersBytesMax
                ? member
                : throw new WireFormatException($"a welcome with more than {WireLimits.MembersBytesMax} bytes of members");
        });
        return new Welcome(
            MembershipCodec.DecodeSelf(fields, "a welcome"),
            NamesCodec.DecodeAddress(fields.Bytes(Schema.Welcome.TargetFieldNumber, "a welcome", "target")),
            members,
            fields.Number(Schema.Welcome.KnownCounterFieldNumber),
            DecodeProof(fields, Schema.Welcome.ProofFieldNumber, Schema.Welcome.SecondProofFieldNumber)
        )
        {
            IsProofOptional = fields.Has(OptionalProofField),
            Clock = MembershipCodec.DecodeClock(fields),
        };
    }

    private static Refused DecodeRefused(in FieldIndex fields) =>
        new(
            fields.Text(Schema.Refused.SettingFieldNumber, WireLimits.SettingBytesMax, "the name of a setting"),
            fields.Text(Schema.Refused.ExpectedFieldNumber, WireLimits.SettingBytesMax, "an expected value"),
            fields.Text(Schema.Refused.ReceivedFieldNumber, WireLimits.SettingBytesMax, "a received value")
        );

    private static uint DecodeVersion(ulong version) =>
        version <= uint.MaxValue ? (uint)version : throw new WireFormatException("a protocol version exceeds 32 bits");

    private static void EncodeProof(ImmutableArray<byte> proof, Action<ByteString> setFirst, Action<ByteString> setSecond)
    {
        var bytes = proof.AsSpan();
        if (!bytes.IsEmpty)
            setFirst(ByteString.CopyFrom(bytes[..SharedToken.ProofBytes]));
        if (bytes.Length > SharedToken.ProofBytes)
            setSecond(ByteString.CopyFrom(bytes[SharedToken.ProofBytes..]));
    }

    private static ImmutableArray<byte> DecodeProof(in FieldIndex fields, int first, int second) =>
        fields.Has(OptionalProofField) ? OptionalProofIn(fields.Bytes(OptionalProofField))
        : !fields.Has(first) ? default
        : fields.Has(second) ? [.. ProofIn(fields.Bytes(first)), .. ProofIn(fields.Bytes(second))]
        : [.. ProofIn(fields.Bytes(first))];

    private static ImmutableArray<byte> OptionalProofIn(ReadOnlySpan<byte> field) =>
        SharedToken.IsProofLength(field.Length) ? [.. field] : throw new WireFormatException($"an optional proof has {field.Length} bytes");

    private static ReadOnlySpan<byte> ProofIn(ReadOnlySpan<byte> field) =>
        field.Length == SharedToken.ProofBytes
            ? field
            : throw new WireFormatException($"a proof does not have {SharedToken.ProofBytes} bytes");
}
