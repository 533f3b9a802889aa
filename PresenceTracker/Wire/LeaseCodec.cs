using Google.Protobuf;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;
using static PresenceTracker.Protocol.Leases.LeaseMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes requests to a presence's holder (the node that tracks it), and their responses.</summary>
/// <remarks>Lease requests renew or end presences that expire (leases). Holder requests remove, disconnect or refresh any kind.</remarks>
internal static class LeaseCodec
{
    // On the wire, a call without a duration is an end, so an update has one that is not used.
    private const uint UpdateDurationMs = 1_000;

    public static MessageKind[] Kinds => [Kind("lq", DecodeRequest), Kind("la", DecodeAnswer), Kind("lh", DecodeHolderRequest)];

    public static IMessage Encode(LeaseMessage message) =>
        message switch
        {
            LeaseRequest request => new Schema.LeaseRequest
            {
                Token = request.Token,
                Calls = { request.Calls.Select(Encode) },
                Clock = (ulong)request.Clock.Ticks,
            },
            LeaseAnswer answer => new Schema.LeaseAnswer
            {
                Token = answer.Token,
                Results = { answer.Results.Select(Encode) },
                Clock = (ulong)answer.Clock.Ticks,
            },
            HolderRequest request => new Schema.HolderRequest
            {
                Token = request.Token,
                Action = (uint)request.Call.Action,
                Text = request.Call.Text,
                Began = (ulong)request.Call.Began.Ticks,
                Presences = { request.Call.Ids.Select(Encode) },
            },
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };

    public static MessageKind Kind<T>(string manifest, FieldIndex.Decoder<T> decode)
        where T : LeaseMessage =>
        MessageKind.Of<T, LeaseEnvelope>(manifest, (in fields) => new(SenderCodec.Decode(fields), decode(fields)));

    private static LeaseRequest DecodeRequest(in FieldIndex fields) =>
        new(
            fields.Number(Schema.LeaseRequest.TokenFieldNumber),
            fields.All(Schema.LeaseRequest.CallsFieldNumber, WireLimits.LeaseCallsMax, DecodeCall)
        )
        {
            Clock = LeaseFields.Stamp(fields, Schema.LeaseRequest.ClockFieldNumber),
        };

    private static LeaseAnswer DecodeAnswer(in FieldIndex fields) =>
        new(
            fields.Number(Schema.LeaseAnswer.TokenFieldNumber),
            fields.All(Schema.LeaseAnswer.ResultsFieldNumber, WireLimits.LeaseCallsMax, DecodeResult),
            LeaseFields.Stamp(fields, Schema.LeaseAnswer.ClockFieldNumber)
        );

    private static HolderRequest DecodeHolderRequest(in FieldIndex fields) =>
        new(
            fields.Number(Schema.HolderRequest.TokenFieldNumber),
            new HolderCall(
                (HolderAction)fields.Number(Schema.HolderRequest.ActionFieldNumber, 0, (int)HolderAction.Disconnect, "an action"),
                fields.All(Schema.HolderRequest.PresencesFieldNumber, WireLimits.LeaseCallsMax, DecodeId),
                LeaseFields.Reason(fields, Schema.HolderRequest.TextFieldNumber)
            )
            {
                Began = LeaseFields.Stamp(fields, Schema.HolderRequest.BeganFieldNumber),
            }
        );

    public static PresenceId DecodeId(in FieldIndex fields)
    {
        var (topic, key, owner) = LeaseFields.Names(fields);
        return new(Required(topic, "topic"), Required(key, "key"), Required(owner, "owner"));

        static string Required(string text, string name) => text.Length > 0 ? text : throw NamesCodec.Missing("a call", name);
    }

    private static Schema.HeldPresence Encode(PresenceId id) =>
        new()
        {
            Topic = id.Topic,
            Key = id.Key,
            Owner = id.Owner,
        };

    public static Schema.LeaseCall Encode(LeaseCall call)
    {
        var encoded = new Schema.LeaseCall
        {
            Topic = call.Id.Topic,
            Key = call.Id.Key,
            Owner = call.Id.Owner,
        };
        if (call.NotAfter is { } notAfter)
            encoded.NotAfter = (ulong)notAfter.Ticks;

        switch (call)
        {
            case LeaseCall.Renewal renewal:
                Encode(renewal, encoded);
                break;
            case LeaseCall.Update update:
                (encoded.UpdateOnly, encoded.DurationMs) = (true, UpdateDurationMs);
                encoded.Meta = UnsafeByteOperations.UnsafeWrap(update.Meta.Utf8);
                if (update.ExpectedRef is { } expected)
                    encoded.ExpectedRef = expected;
                break;
        }

        return encoded;
    }

    private static void Encode(LeaseCall.Renewal renewal, Schema.LeaseCall encoded)
    {
        // Round up, so that the lease is never shorter than requested.
        var duration = (uint)Math.Ceiling(renewal.Duration.TotalMilliseconds);
        (encoded.InvisibleDurationMs, encoded.DurationMs) = renewal.IsInvisible == true ? (duration, 0u) : (0u, duration);
        encoded.KeepsDuration = renewal.KeepsDuration;
        encoded.MakeVisible = renewal.IsInvisible == false;
        encoded.Since = (uint)Math.Clamp(renewal.Since, 0, uint.MaxValue);
        if (renewal.Meta is { } meta)
            encoded.Meta = UnsafeByteOperations.UnsafeWrap(meta.Utf8);
        if (renewal.Until is { } until)
            encoded.RenewUntil = (ulong)until.Ticks;
    }

    private static Schema.LeaseResult Encode(TrackResult result) => new() { Status = (uint)result.Status, Ref = result.Ref ?? "" };

    public static LeaseCall DecodeCall(in FieldIndex fields)
    {
        var id = DecodeId(fields);
        var isInvisible = fields.Flag(Schema.LeaseCall.InvisibleDurationMsFieldNumber);
        var duration = fields.Number(
            isInvisible ? Schema.LeaseCall.InvisibleDurationMsFieldNumber : Schema.LeaseCall.DurationMsFieldNumber,
            0,
            (int)Owner.LeaseOwner.DurationMax.TotalMilliseconds,
            "the duration of a lease in ms"
        );
        var meta = fields.Optional(Schema.LeaseCall.MetaFieldNumber, ChangesCodec.DecodeMeta);
        var isUpdate = fields.Flag(Schema.LeaseCall.UpdateOnlyFieldNumber);

        // A peer must not use a lease call to end a presence that an actor or a connection owns.
        if (!Owner.LeaseOwner.IsId(id.Owner))
        {
            throw new WireFormatException("a lease call for an owner that is not a lease");
        }

        if (isUpdate && (meta is null || duration == 0))
        {
            throw new WireFormatException("an update without a meta, or of a lease that ends");
        }

        if (duration != 0 && duration < (int)Owner.LeaseOwner.DurationMin.TotalMilliseconds)
        {
            throw new WireFormatException("the duration of a lease is below its minimum");
        }

        LeaseCall call =
            duration == 0 ? new LeaseCall.End(id)
            : isUpdate
                ? new LeaseCall.Update(
                    id,
                    meta!,
                    fields.OptionalText(Schema.LeaseCall.ExpectedRefFieldNumber, WireLimits.RefBytesMax, "a ref")
                )
            : new LeaseCall.Renewal(id, TimeSpan.FromMilliseconds(duration), meta)
            {
                Until = LeaseFields.OptionalStamp(fields, Schema.LeaseCall.RenewUntilFieldNumber),
                IsInvisible = isInvisible || fields.Flag(Schema.LeaseCall.MakeVisibleFieldNumber) ? isInvisible : null,
                KeepsDuration = fields.Flag(Schema.LeaseCall.KeepsDurationFieldNumber),
                Since = (long)Math.Min(fields.Number(Schema.LeaseCall.SinceFieldNumber), uint.MaxValue),
            };
        return call with { NotAfter = LeaseFields.OptionalStamp(fields, Schema.LeaseCall.NotAfterFieldNumber) };
    }

    public static TrackResult DecodeResult(in FieldIndex fields)
    {
        var status = (TrackStatus)fields.Number(Schema.LeaseResult.StatusFieldNumber, 0, int.MaxValue, "a status");
        var @ref = fields.Text(Schema.LeaseResult.RefFieldNumber, WireLimits.RefBytesMax, "a ref");
        return Enum.IsDefined(status)
            ? new TrackResult(status, @ref.Length > 0 ? @ref : null)
            : throw new WireFormatException("a result of unknown status");
    }
}
