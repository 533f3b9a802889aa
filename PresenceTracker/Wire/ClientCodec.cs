using Google.Protobuf;
using static PresenceTracker.Wire.ClientMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes the messages to and from programs outside the cluster, except topic events: see <see cref="NewsCodec"/>.</summary>
/// <remarks>
/// <c>ClientCalls</c> renews or ends leases and counts topics; its token is a request id. <c>Follow</c> subscribes to a topic, <c>News</c>
/// carries its events, and <c>Heard</c> acknowledges them. A proof shows that the client has the cluster's secret.
/// </remarks>
internal static class ClientCodec
{
    public static MessageKind[] Kinds =>
        [
            Kind("cc", DecodeCalls, Schema.ClientCalls.ProofFieldNumber),
            Kind("cr", DecodeResults),
            Kind("cf", DecodeFollow, Schema.Follow.ProofFieldNumber),
            Kind("cu", DecodeUnfollow),
            Kind("ch", DecodeHeard),
            Kind("cn", NewsCodec.Decode),
        ];

    public static IMessage Encode(ClientEnvelope envelope) =>
        envelope.Message switch
        {
            ClientCalls calls => new Schema.ClientCalls
            {
                Token = calls.Token,
                Leases = { calls.Leases.Select(LeaseCodec.Encode) },
                Topics = { calls.Topics },
                Proof = ByteString.CopyFrom(envelope.Proof.AsSpan()),
            },
            ClientResults results => new Schema.ClientResults
            {
                Token = results.Token,
                Leases = { results.Leases.Select(Encode) },
                Topics = { results.Topics.Select(Encode) },
            },
            Follow follow => new Schema.Follow
            {
                Session = follow.Session,
                Reading = follow.SubscriptionId,
                Topic = follow.Topic,
                Proof = ByteString.CopyFrom(envelope.Proof.AsSpan()),
            },
            Unfollow unfollow => new Schema.Unfollow { Session = unfollow.Session, Reading = unfollow.SubscriptionId },
            Heard heard => new Schema.Heard { Session = heard.Session, Number = heard.Number },
            News news => NewsCodec.Encode(news),
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };

    private static MessageKind Kind<T>(string manifest, FieldIndex.Decoder<T> decode, int? proofField = null)
        where T : ClientMessage =>
        MessageKind.Of<T, ClientEnvelope>(manifest, (in fields) =>
            new ClientEnvelope(decode(fields)) { Proof = proofField is { } field ? DecodeProof(fields.Bytes(field)) : default }
        );

    private static ClientCalls DecodeCalls(in FieldIndex fields) =>
        new(
            fields.Number(Schema.ClientCalls.TokenFieldNumber),
            fields.All(Schema.ClientCalls.LeasesFieldNumber, WireLimits.LeaseCallsMax, LeaseCodec.DecodeCall),
            fields.All(Schema.ClientCalls.TopicsFieldNumber, WireLimits.LeaseCallsMax, topic =>
                FieldIndex.TextOf(topic, WireLimits.TopicBytesMax, "a topic")
            )
        );

    private static ClientResults DecodeResults(in FieldIndex fields)
    {
        var refusalBytes = 0;
        return new ClientResults(
            fields.Number(Schema.ClientResults.TokenFieldNumber),
            fields.All(Schema.ClientResults.LeasesFieldNumber, WireLimits.LeaseCallsMax, (in item) => DecodeResult(item, ref refusalBytes)),
            fields.All(Schema.ClientResults.TopicsFieldNumber, WireLimits.LeaseCallsMax, DecodeCount)
        );
    }

    private static Follow DecodeFollow(in FieldIndex fields) =>
        new(
            fields.Number(Schema.Follow.SessionFieldNumber),
            fields.Number(Schema.Follow.ReadingFieldNumber),
            fields.Text(Schema.Follow.TopicFieldNumber, WireLimits.TopicBytesMax, "a topic")
        );

    private static Unfollow DecodeUnfollow(in FieldIndex fields) =>
        new(fields.Number(Schema.Unfollow.SessionFieldNumber), fields.Number(Schema.Unfollow.ReadingFieldNumber));

    private static Heard DecodeHeard(in FieldIndex fields) =>
        new(fields.Number(Schema.Heard.SessionFieldNumber), fields.Number(Schema.Heard.NumberFieldNumber));

    public static Schema.Count Encode(TopicCount count) => new() { Keys = (uint)count.Keys, Metas = (uint)count.Metas };

    public static TopicCount DecodeCount(in FieldIndex fields) =>
        new(
            fields.Number(Schema.Count.KeysFieldNumber, 0, int.MaxValue, "a count"),
            fields.Number(Schema.Count.MetasFieldNumber, 0, int.MaxValue, "a count")
        );

    private static ImmutableArray<byte> DecodeProof(ReadOnlySpan<byte> proof) =>
        proof.IsEmpty ? default
        : SharedToken.IsProofLength(proof.Length) ? [.. proof]
        : throw new WireFormatException($"a proof of {proof.Length} bytes");

    private static Schema.ClientResult Encode(ClientResult result) =>
        new()
        {
            Status = (uint)result.Result.Status,
            Ref = result.Result.Ref ?? "",
            Refusal = result.Refusal ?? "",
        };

    private static ClientResult DecodeResult(in FieldIndex fields, ref int refusalBytes)
    {
        var refusal = fields.Bytes(Schema.ClientResult.RefusalFieldNumber);
        refusalBytes += refusal.Length;
        if (refusalBytes > WireLimits.RefusalsBytesMax)
            throw new WireFormatException($"more than {WireLimits.RefusalsBytesMax} bytes of refusals");

        // The other fields have the same numbers as in LeaseResult.
        return new ClientResult(
            LeaseCodec.DecodeResult(fields),
            refusal.IsEmpty ? null : FieldIndex.TextOf(refusal, WireLimits.RefusalBytesMax, "a refusal")
        );
    }
}
