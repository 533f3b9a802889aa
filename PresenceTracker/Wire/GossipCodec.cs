using Google.Protobuf;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Replication;
using static PresenceTracker.Protocol.Gossip.GossipMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes gossip messages. Digests that contain lists are in <see cref="DigestCodec"/>.</summary>
/// <remarks>
/// A push sends new changes of a replica (one shard of one node), and a pull requests missed ones. The wire format calls the changes
/// <c>Dots</c>. A pull's context is the number of operations already applied. A digest's root is a hash of a node's whole replication
/// progress. <c>TakesBrief</c> announces that a node accepts the abbreviated encoding.
/// </remarks>
internal static class GossipCodec
{
    public static MessageKind[] Kinds =>
        [
            Kind("gp", DecodePush),
            Kind("gf", DecodeFrame),
            Kind("ga", (in fields, _) => new PushAck(fields.Number(Schema.PushAck.NumberFieldNumber))),
            Kind("gr", (in fields, _) => DecodeDigestRoot(fields), Schema.DigestRoot.TakesBriefFieldNumber),
            Kind("ge", (in fields, _) => DecodeDigestEqual(fields), Schema.DigestEqual.TakesBriefFieldNumber),
            Kind("gb", (in fields, _) => DigestCodec.DecodeBuckets(fields)),
            Kind("gc", DigestCodec.DecodeContexts),
            Kind("gq", DecodePull),
            Kind("gd", DecodePullReply),
        ];

    public static IMessage Encode(GossipEnvelope envelope) =>
        envelope.Message switch
        {
            Push push => Encode(push, envelope),
            PushFrame frame => new Schema.PushFrame { Pushes = { frame.Pushes.Select(push => Encode(push, envelope)) } },
            PushAck ack => new Schema.PushAck { Number = ack.Number },
            DigestRoot root => new Schema.DigestRoot
            {
                Root = root.Root,
                LastPush = root.LastPush,
                Synced = root.Synced,
                TakesBrief = true,
            },
            DigestEqual equal => new Schema.DigestEqual
            {
                Synced = equal.Synced,
                TakesBrief = true,
                ToSynced = equal.ToSynced,
                Root = equal.Root,
            },
            DigestBuckets buckets => DigestCodec.Encode(buckets),
            DigestContexts contexts => DigestCodec.Encode(contexts, envelope.From),
            Pull pull => new Schema.Pull
            {
                Token = pull.Token,
                Replica = NamesCodec.Encode(pull.Replica, envelope.From),
                Context = pull.Position.Context,
                CoveredTo = pull.Position.SnapshotReceivedTo,
                CoveredAsOf = pull.Position.SnapshotVersion,
            },
            PullReply reply => Encode(reply, envelope),
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };

    private static MessageKind Kind<T>(string manifest, FieldIndex.Decoder<NodeId, T> decode, int? takesBriefField = null)
        where T : GossipMessage => new(manifest, typeof(T), typeof(GossipEnvelope), (in fields, senders) =>
        {
            var from = SenderCodec.Decode(fields, senders);
            return new GossipEnvelope(from, decode(fields, from)) { AcceptsBriefEncoding = takesBriefField is { } at && fields.Flag(at) };
        });

    private static Push DecodePush(in FieldIndex fields, NodeId from)
    {
        var number = fields.Number(Schema.Push.NumberFieldNumber);
        if (number == 0)
        {
            throw NamesCodec.Missing("a push", "number");
        }

        var replica = NamesCodec.DecodeReplica(fields.Bytes(Schema.Push.ReplicaFieldNumber, "a push", "replica"), from);
        return new Push(number, ChangesCodec.Decode(fields.Bytes(Schema.Push.DotsFieldNumber), replica));
    }

    private static PushFrame DecodeFrame(in FieldIndex fields, NodeId from) =>
        fields.Has(Schema.PushFrame.PushesFieldNumber)
            ? new(fields.All(Schema.PushFrame.PushesFieldNumber, PushFrame.PushesMax, (in push) => DecodePush(push, from)))
            : throw NamesCodec.Missing("a frame", "push");

    private static DigestRoot DecodeDigestRoot(in FieldIndex fields) =>
        new(
            fields.Fixed64(Schema.DigestRoot.RootFieldNumber),
            fields.Number(Schema.DigestRoot.LastPushFieldNumber),
            fields.Flag(Schema.DigestRoot.SyncedFieldNumber)
        );

    private static DigestEqual DecodeDigestEqual(in FieldIndex fields) =>
        new(
            fields.Flag(Schema.DigestEqual.SyncedFieldNumber),
            fields.Flag(Schema.DigestEqual.ToSyncedFieldNumber),
            fields.Fixed64(Schema.DigestEqual.RootFieldNumber)
        );

    private static Pull DecodePull(in FieldIndex fields, NodeId from) =>
        new(
            fields.Number(Schema.Pull.TokenFieldNumber),
            NamesCodec.DecodeReplica(fields.Bytes(Schema.Pull.ReplicaFieldNumber, "a pull", "replica"), from),
            new PullPosition(
                fields.Number(Schema.Pull.ContextFieldNumber),
                fields.Number(Schema.Pull.CoveredToFieldNumber),
                fields.Number(Schema.Pull.CoveredAsOfFieldNumber)
            )
        );

    private static PullReply DecodePullReply(in FieldIndex fields, NodeId from)
    {
        var replica = NamesCodec.DecodeReplica(fields.Bytes(Schema.PullReply.ReplicaFieldNumber, "the answer to a pull", "replica"), from);
        var changes = fields.Has(Schema.PullReply.DotsFieldNumber)
            ? ChangesCodec.Decode(fields.Bytes(Schema.PullReply.DotsFieldNumber), replica)
            : null;
        return new(fields.Number(Schema.PullReply.TokenFieldNumber), replica, changes, fields.Flag(Schema.PullReply.LastFieldNumber));
    }

    private static Schema.Push Encode(Push push, GossipEnvelope envelope) =>
        new()
        {
            Number = push.Number,
            Replica = NamesCodec.Encode(push.Changes.Replica, envelope.From),
            Dots = ChangesCodec.Encode(push.Changes, envelope.AcceptsBriefEncoding),
        };

    private static Schema.PullReply Encode(PullReply reply, GossipEnvelope envelope)
    {
        var encoded = new Schema.PullReply
        {
            Token = reply.Token,
            Replica = NamesCodec.Encode(reply.Replica, envelope.From),
            Last = reply.Last,
        };
        if (reply.Changes is { } changes)
        {
            encoded.Dots = ChangesCodec.Encode(changes, envelope.AcceptsBriefEncoding);
        }

        return encoded;
    }
}
