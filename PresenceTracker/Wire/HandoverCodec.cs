using Google.Protobuf;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Handovers;
using static PresenceTracker.Protocol.Handovers.HandoverMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the messages with which a stopping node hands its leases over.</summary>
internal static class HandoverCodec
{
    private static readonly int DurationMsMax = (int)Owner.LeaseOwner.DurationMax.TotalMilliseconds;
    private static readonly int LeaveGraceMsMax = (int)WireLimits.LeaveGraceMax.TotalMilliseconds;

    public static MessageKind[] Kinds =>
        [
            LeaseCodec.Kind("lo", DecodeOffer),
            LeaseCodec.Kind("lt", DecodeAnswer),
            LeaseCodec.Kind("lp", DecodeProgressRequest),
            LeaseCodec.Kind("lr", DecodeProgress),
        ];

    public static IMessage Encode(HandoverMessage message) =>
        message switch
        {
            Offer offer => new Schema.Offer
            {
                Token = offer.Token,
                Shard = (uint)offer.Shard,
                Until = (ulong)offer.Until.Ticks,
                Leases = { offer.Leases.Select(Encode) },
            },
            OfferAnswer answer => new Schema.OfferAnswer
            {
                Token = answer.Token,
                Replica = NamesCodec.Encode(answer.Replica, sender: null),
                Context = answer.Context,
                Clock = (ulong)answer.Clock.Ticks,
                IsStopping = answer.IsStopping,
            },
            ProgressRequest request => EncodeProgressRequest(request),
            Progress progress => EncodeProgress(progress),
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };

    private static Schema.ProgressRequest EncodeProgressRequest(ProgressRequest request)
    {
        var encoded = new Schema.ProgressRequest { Replica = NamesCodec.Encode(request.Replica, sender: null) };
        if (request.Changes is { } changes)
            encoded.Dots = ChangesCodec.Encode(changes, isBrief: false);
        return encoded;
    }

    private static Schema.Progress EncodeProgress(Progress progress)
    {
        var encoded = new Schema.Progress { Replica = NamesCodec.Encode(progress.Replica, sender: null), Context = progress.Context };
        if (progress.Applied is { } applied)
            encoded.Applied = applied;
        return encoded;
    }

    private static Schema.OfferedLease Encode(OfferedLease lease) =>
        new()
        {
            Topic = lease.Id.Topic,
            Key = lease.Id.Key,
            Owner = lease.Id.Owner,
            DurationMs = (uint)Math.Min(lease.Duration.TotalMilliseconds, DurationMsMax),
            Meta = UnsafeByteOperations.UnsafeWrap(lease.Meta.Utf8),
            ExpiresAt = (ulong)Math.Max(0, lease.ExpiresAt.Ticks),
            Term = (uint)lease.Term,
            Retries = (uint)lease.Retries,
            LeaveGraceMs = (uint)lease.LeaveGrace.TotalMilliseconds,
            Since = (uint)lease.Since,
            IsInvisible = lease.IsInvisible,
            Ref = lease.Ref ?? "",
            Stamps = LeaseFields.Encode(lease.Stamps),
            DurationStamp = (ulong)lease.Stamps.Duration.Ticks,
        };

    private static Offer DecodeOffer(in FieldIndex fields) =>
        new(
            fields.Number(Schema.Offer.TokenFieldNumber),
            NamesCodec.DecodeShard(fields, Schema.Offer.ShardFieldNumber),
            LeaseFields.DecodeTime(fields.Number(Schema.Offer.UntilFieldNumber)),
            fields.All(Schema.Offer.LeasesFieldNumber, WireLimits.LeaseCallsMax, DecodeLease)
        );

    private static OfferedLease DecodeLease(in FieldIndex fields) =>
        new(
            LeaseCodec.DecodeId(fields),
            ChangesCodec.DecodeMeta(fields.Bytes(Schema.OfferedLease.MetaFieldNumber, "a lease", "meta")),
            TimeSpan.FromMilliseconds(fields.Number(Schema.OfferedLease.DurationMsFieldNumber, 1, DurationMsMax, "a duration in ms")),
            LeaseFields.DecodeTime(fields.Number(Schema.OfferedLease.ExpiresAtFieldNumber)),
            fields.Number(Schema.OfferedLease.TermFieldNumber, 1, int.MaxValue, "a term")
        )
        {
            Retries = fields.Number(Schema.OfferedLease.RetriesFieldNumber, 0, int.MaxValue, "a number of retries"),
            LeaveGrace = TimeSpan.FromMilliseconds(
                fields.Number(Schema.OfferedLease.LeaveGraceMsFieldNumber, 0, LeaveGraceMsMax, "a leave grace in ms")
            ),
            Since = (long)Math.Min(fields.Number(Schema.OfferedLease.SinceFieldNumber), uint.MaxValue),
            Stamps = LeaseFields.DecodeStamps(
                fields.Bytes(Schema.OfferedLease.StampsFieldNumber),
                LeaseFields.OptionalStamp(fields, Schema.OfferedLease.DurationStampFieldNumber)
            ),
            IsInvisible = fields.Flag(Schema.OfferedLease.IsInvisibleFieldNumber),
            Ref = fields.Text(Schema.OfferedLease.RefFieldNumber, WireLimits.RefBytesMax, "a ref") is { Length: > 0 } kept ? kept : null,
        };

    private static OfferAnswer DecodeAnswer(in FieldIndex fields) =>
        new(
            fields.Number(Schema.OfferAnswer.TokenFieldNumber),
            DecodeReplica(fields, Schema.OfferAnswer.ReplicaFieldNumber),
            fields.Number(Schema.OfferAnswer.ContextFieldNumber),
            LeaseFields.DecodeTime(fields.Number(Schema.OfferAnswer.ClockFieldNumber)),
            fields.Flag(Schema.OfferAnswer.IsStoppingFieldNumber)
        );

    private static ProgressRequest DecodeProgressRequest(in FieldIndex fields)
    {
        var replica = DecodeReplica(fields, Schema.ProgressRequest.ReplicaFieldNumber);
        var changes = fields.Has(Schema.ProgressRequest.DotsFieldNumber)
            ? ChangesCodec.Decode(fields.Bytes(Schema.ProgressRequest.DotsFieldNumber), replica)
            : null;
        return new(replica) { Changes = changes };
    }

    private static Progress DecodeProgress(in FieldIndex fields) =>
        new(DecodeReplica(fields, Schema.Progress.ReplicaFieldNumber), fields.Number(Schema.Progress.ContextFieldNumber))
        {
            Applied = fields.OptionalNumber(Schema.Progress.AppliedFieldNumber),
        };

    private static ReplicaId DecodeReplica(in FieldIndex fields, int field) =>
        NamesCodec.DecodeReplica(fields.Bytes(field, "a handover message", "replica"), sender: null);
}
