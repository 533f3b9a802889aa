using Google.Protobuf;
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
    public static IMessage Encode(GossipEnvelope envelope)
    {
        var from = NamesCodec.EncodeSender(envelope);
        return envelope.Message switch
        {
            Push push => new Schema.Push
            {
                From = from,
                Number = push.Number,
                Replica = NamesCodec.Encode(push.Changes.Replica, envelope.From),
                Dots = ChangesCodec.Encode(push.Changes, envelope.AcceptsBriefEncoding),
            },
            PushAck ack => new Schema.PushAck { From = from, Number = ack.Number },
            DigestRoot root => new Schema.DigestRoot
            {
                From = from,
                Root = root.Root,
                LastPush = root.LastPush,
                Synced = root.Synced,
                TakesBrief = true,
            },
            DigestEqual equal => new Schema.DigestEqual
            {
                From = from,
                Synced = equal.Synced,
                TakesBrief = true,
                ToSynced = equal.ToSynced,
                Root = equal.Root,
            },
            DigestBuckets buckets => DigestCodec.Encode(buckets, from),
            DigestContexts contexts => DigestCodec.Encode(contexts, from, envelope.From),
            Pull pull => new Schema.Pull
            {
                From = from,
                Token = pull.Token,
                Replica = NamesCodec.Encode(pull.Replica, envelope.From),
                Context = pull.Position.Context,
                CoveredTo = pull.Position.SnapshotReceivedTo,
                CoveredAsOf = pull.Position.SnapshotVersion,
            },
            PullReply reply => Encode(reply, from, envelope),
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };
    }

    public static GossipEnvelope DecodePush(in FieldIndex fields, NodeId from)
    {
        var number = fields.Number(Schema.Push.NumberFieldNumber);
        if (number == 0)
        {
            throw NamesCodec.Missing("a push", "number");
        }

        var replica = NamesCodec.DecodeReplica(fields.Bytes(Schema.Push.ReplicaFieldNumber, "a push", "replica"), from);
        return new GossipEnvelope(from, new Push(number, ChangesCodec.Decode(fields.Bytes(Schema.Push.DotsFieldNumber), replica)));
    }

    public static GossipEnvelope DecodePushAck(in FieldIndex fields, NodeId from) =>
        new(from, new PushAck(fields.Number(Schema.PushAck.NumberFieldNumber)));

    public static GossipEnvelope DecodeDigestRoot(in FieldIndex fields, NodeId from)
    {
        var root = new DigestRoot(
            fields.Fixed64(Schema.DigestRoot.RootFieldNumber),
            fields.Number(Schema.DigestRoot.LastPushFieldNumber),
            fields.Flag(Schema.DigestRoot.SyncedFieldNumber)
        );
        return new GossipEnvelope(from, root) { AcceptsBriefEncoding = fields.Flag(Schema.DigestRoot.TakesBriefFieldNumber) };
    }

    public static GossipEnvelope DecodeDigestEqual(in FieldIndex fields, NodeId from)
    {
        var equal = new DigestEqual(
            fields.Flag(Schema.DigestEqual.SyncedFieldNumber),
            fields.Flag(Schema.DigestEqual.ToSyncedFieldNumber),
            fields.Fixed64(Schema.DigestEqual.RootFieldNumber)
        );
        return new GossipEnvelope(from, equal) { AcceptsBriefEncoding = fields.Flag(Schema.DigestEqual.TakesBriefFieldNumber) };
    }

    public static GossipEnvelope DecodePull(in FieldIndex fields, NodeId from) =>
        new(
            from,
            new Pull(
                fields.Number(Schema.Pull.TokenFieldNumber),
                NamesCodec.DecodeReplica(fields.Bytes(Schema.Pull.ReplicaFieldNumber, "a pull", "replica"), from),
                new PullPosition(
                    fields.Number(Schema.Pull.ContextFieldNumber),
                    fields.Number(Schema.Pull.CoveredToFieldNumber),
                    fields.Number(Schema.Pull.CoveredAsOfFieldNumber)
                )
            )
        );

    public static GossipEnvelope DecodePullReply(in FieldIndex fields, NodeId from)
    {
        var replica = NamesCodec.DecodeReplica(fields.Bytes(Schema.PullReply.ReplicaFieldNumber, "the answer to a pull", "replica"), from);
        var changes = fields.Has(Schema.PullReply.DotsFieldNumber)
            ? ChangesCodec.Decode(fields.Bytes(Schema.PullReply.DotsFieldNumber), replica)
            : null;
        return new GossipEnvelope(
            from,
            new PullReply(fields.Number(Schema.PullReply.TokenFieldNumber), replica, changes, fields.Flag(Schema.PullReply.LastFieldNumber))
        );
    }

    /// <summary>Decodes the sender of a gossip message, which is either a full node id or its hash.</summary>
    public static NodeId DecodeSender(in FieldIndex fields, KnownSenders senders)
    {
        // The sender has the same field number in all gossip messages.
        var sender = fields.Bytes(Schema.Push.FromFieldNumber, "a message", "sender");
        var brief = new FieldIndex(sender);
        return brief.Has(Schema.Node.HashFieldNumber)
            ? senders.Find(brief.Fixed64(Schema.Node.HashFieldNumber))
            : NamesCodec.DecodeNode(sender);
    }

    private static Schema.PullReply Encode(PullReply reply, Schema.Node from, GossipEnvelope envelope)
    {
        var encoded = new Schema.PullReply
        {
            From = from,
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
