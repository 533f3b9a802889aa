using PresenceTracker.Protocol.Time;
using static PresenceTracker.Protocol.Membership.MembershipMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes membership messages, with <see cref="HandshakeCodec"/> and <see cref="ProbeCodec"/>.</summary>
/// <remarks>
/// A node describes itself in a record: its id, a refutation number that it raises when suspected of being down, its release, and for
/// each restarted shard its restart count (epoch) and the operation number at which it had restored its presences (<c>CompleteAt</c>).
/// </remarks>
internal static class MembershipCodec
{
    public static MessageKind[] Kinds =>
        [
            Kind("ml", "a leave announcement", (in fields) => new Leaving(DecodeNode(fields, "a leave announcement"))),
            Kind("mn", "a notice", (in fields) =>
                new RemovalNotice(DecodeNode(fields, "a notice"), fields.Number(Schema.RemovalNotice.RefutationFieldNumber))
            ),
        ];

    public static byte[] Encode(MembershipEnvelope envelope)
    {
        var body = envelope.Message switch
        {
            Hello hello => HandshakeCodec.Encode(hello),
            Welcome welcome => HandshakeCodec.Encode(welcome),
            Refused refused => HandshakeCodec.Encode(refused),
            Leaving leaving => new Schema.Leaving { Node = NamesCodec.Encode(leaving.Node) },
            RemovalNotice notice => new Schema.RemovalNotice { Node = NamesCodec.Encode(notice.Node), Refutation = notice.Refutation },
            var probe => ProbeCodec.Encode(probe, envelope.MemoryMib, envelope.IsOverloaded),
        };

        // These messages contain the sender's record, so the separate address is omitted.
        var isBrief = envelope.Message is Ping or PingRequest or Ack or Nack or Announcement;
        return SenderCodec.Prepend(isBrief ? "" : envelope.FromAddress, body);
    }

    /// <summary>Maps a type's Akka.NET manifest to its decoder. <paramref name="name"/> is what error messages call the type.</summary>
    public static MessageKind Kind<T>(string manifest, string name, FieldIndex.Decoder<T> decode)
        where T : MembershipMessage =>
        MessageKind.Of<T, MembershipEnvelope>(manifest, (in fields) => EnvelopeOf(fields, name, decode(fields)));

    /// <summary>Wraps a message with its sender's address, which has the same field number in all membership messages.</summary>
    public static MembershipEnvelope EnvelopeOf(in FieldIndex fields, string name, MembershipMessage message) =>
        new(NamesCodec.DecodeAddress(fields.Bytes(Schema.Ping.FromFieldNumber, name, "sender")), message);

    public static Schema.NodeRecord Encode(NodeRecord record) =>
        new()
        {
            Node = NamesCodec.Encode(record.Node),
            Refutation = record.Refutation,
            Release = record.Release,
            HasWithdrawn = record.HasWithdrawn,
            HandsLeasesOver = record.HandsLeasesOver,
            Epochs =
            {
                record.Epochs.Select(epoch => new Schema.ShardEpoch
                {
                    Shard = (uint)epoch.Shard,
                    Epoch = (uint)epoch.Epoch,
                    CompleteAt = epoch.CompleteAt,
                }),
            },
        };

    /// <summary>Decodes the sender's own record, which has the same field number in every message that contains it.</summary>
    public static NodeRecord DecodeSelf(in FieldIndex fields, string name)
    {
        var record = new FieldIndex(fields.Bytes(Schema.Ping.SelfFieldNumber, name, "record"));
        var last = -1;
        var epochs = record.All(Schema.NodeRecord.EpochsFieldNumber, WireLimits.ShardsMax, (in FieldIndex element) =>
        {
            var epoch = DecodeShardEpoch(element);
            if (epoch.Shard <= last || epoch.Epoch == 0)
                throw new WireFormatException("shards are out of order, or one is in epoch 0");

            last = epoch.Shard;
            return epoch;
        });
        return new NodeRecord(
            NamesCodec.DecodeNode(record.Bytes(Schema.NodeRecord.NodeFieldNumber, "a record", "node")),
            record.Number(Schema.NodeRecord.RefutationFieldNumber),
            epochs
        )
        {
            Release = (uint)record.Number(Schema.NodeRecord.ReleaseFieldNumber, 0, int.MaxValue, "a release"),
            HasWithdrawn = record.Flag(Schema.NodeRecord.HasWithdrawnFieldNumber),
            HandsLeasesOver = record.Flag(Schema.NodeRecord.HandsLeasesOverFieldNumber),
        };
    }

    /// <summary>Decodes the sender's lease clock, which has the same field number in every message that contains it.</summary>
    public static LeaseStamp DecodeClock(in FieldIndex fields) => LeaseFields.DecodeStamp(fields.Fixed64(Schema.Ping.ClockFieldNumber));

    // The node has the same field number in Leaving and RemovalNotice.
    private static NodeId DecodeNode(in FieldIndex fields, string name) =>
        NamesCodec.DecodeNode(fields.Bytes(Schema.Leaving.NodeFieldNumber, name, "node"));

    private static ShardEpoch DecodeShardEpoch(in FieldIndex fields) =>
        new(
            NamesCodec.DecodeShard(fields, Schema.ShardEpoch.ShardFieldNumber),
            NamesCodec.DecodeEpoch(fields, Schema.ShardEpoch.EpochFieldNumber),
            fields.Number(Schema.ShardEpoch.CompleteAtFieldNumber)
        );
}
