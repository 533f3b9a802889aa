using System.Buffers.Binary;
using Google.Protobuf;
using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the fields that the messages about leases, handovers and removals have in common.</summary>
internal static class LeaseFields
{
    private const int ThreeStampsBytes = 3 * sizeof(long);

    /// <summary>These have the same numbers in LeaseCall, HeldPresence, OfferedLease and RemovalCall. An absent name is empty.</summary>
    public static (string Topic, string Key, string Owner) Names(in FieldIndex fields) =>
        (
            fields.Text(Schema.LeaseCall.TopicFieldNumber, WireLimits.TopicBytesMax, "a topic"),
            fields.Text(Schema.LeaseCall.KeyFieldNumber, WireLimits.KeyBytesMax, "a key"),
            fields.Text(Schema.LeaseCall.OwnerFieldNumber, WireLimits.OwnerBytesMax, "an owner")
        );

    public static string Reason(in FieldIndex fields, int field) =>
        fields.Text(field, WireLimits.RemovalTextBytesMax, "the reason of a removal");

    public static LeaseStamp Stamp(in FieldIndex fields, int field) => DecodeStamp(fields.Number(field));

    public static LeaseStamp? OptionalStamp(in FieldIndex fields, int field) =>
        fields.OptionalNumber(field) is { } ticks ? DecodeStamp(ticks) : null;

    public static LeaseStamp DecodeStamp(ulong ticks) =>
        ticks <= (ulong)LeaseClock.StampMax.Ticks ? new LeaseStamp((long)ticks) : throw new WireFormatException("a stamp is out of range");

    public static MonotonicTime DecodeTime(ulong ticks) =>
        ticks <= long.MaxValue ? new MonotonicTime((long)ticks) : throw new WireFormatException("a timestamp is out of range");

    /// <summary>Encodes all stamps but that of the duration, which has a field of its own.</summary>
    public static ByteString Encode(LeaseStamps stamps)
    {
        Span<byte> bytes = stackalloc byte[LeaseStamps.Bytes];
        stamps.Write(bytes);
        var areEqual = stamps.Meta == stamps.Renewal && stamps.Visibility == stamps.Renewal;
        if (!areEqual)
            return ByteString.CopyFrom(bytes[..ThreeStampsBytes]);
        return stamps.Renewal == default ? ByteString.Empty : ByteString.CopyFrom(bytes[..sizeof(long)]);
    }

    /// <param name="duration">Null if the last renewal has written the duration.</param>
    public static LeaseStamps DecodeStamps(ReadOnlySpan<byte> bytes, LeaseStamp? duration)
    {
        var stamps = bytes.Length switch
        {
            0 => default,
            sizeof(long) => LeaseStamps.All(StampAt(bytes, 0)),
            ThreeStampsBytes => new LeaseStamps(StampAt(bytes, 0), StampAt(bytes, 1), StampAt(bytes, 2)),
            _ => throw new WireFormatException($"the stamps of a lease have {bytes.Length} bytes"),
        };
        stamps = stamps with { Duration = duration ?? stamps.Renewal };
        return stamps.Covers(default) && stamps.Latest <= LeaseClock.StampMax
            ? stamps
            : throw new WireFormatException("a stamp is out of range");
    }

    public static Schema.LeaseTiming EncodeTiming(Presence lease)
    {
        var stamps = lease.Stamps;
        var timing = lease.Timing;
        var encoded = new Schema.LeaseTiming
        {
            DurationMs = (uint)timing.Duration.TotalMilliseconds,
            ExpiresBy = (ulong)Math.Max(0, timing.ExpiresBy.Ticks),
            EndsWithNode = timing.Duration > TimeSpan.Zero && !timing.OutlivesNode,
        };
        if (stamps.Duration != stamps.Renewal)
            encoded.DurationStamp = (ulong)stamps.Duration.Ticks;
        return encoded;
    }

    public static (LeaseTiming Timing, LeaseStamp? DurationStamp) DecodeTiming(in FieldIndex fields)
    {
        var milliseconds = fields.Number(Schema.LeaseTiming.DurationMsFieldNumber, 0, int.MaxValue, "the duration of a lease in ms");
        var outlivesNode = !fields.Flag(Schema.LeaseTiming.EndsWithNodeFieldNumber);
        var timing = new LeaseTiming(
            TimeSpan.FromMilliseconds(milliseconds),
            outlivesNode,
            Stamp(fields, Schema.LeaseTiming.ExpiresByFieldNumber)
        );
        return (timing, OptionalStamp(fields, Schema.LeaseTiming.DurationStampFieldNumber));
    }

    private static LeaseStamp StampAt(ReadOnlySpan<byte> bytes, int index) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(bytes[(index * sizeof(long))..]));
}
