using System.Buffers.Binary;
using Google.Protobuf;
using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the fields that the messages about leases, handovers and removals have in common.</summary>
internal static class LeaseFields
{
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

    public static ByteString Encode(LeaseStamps stamps)
    {
        Span<byte> bytes = stackalloc byte[LeaseStamps.Bytes];
        stamps.Write(bytes);
        return stamps == default
            ? ByteString.Empty
            : ByteString.CopyFrom(stamps == LeaseStamps.All(stamps.Renewal) ? bytes[..sizeof(long)] : bytes);
    }

    public static LeaseStamps DecodeStamps(ReadOnlySpan<byte> bytes)
    {
        var stamps = bytes.Length switch
        {
            0 => default,
            sizeof(long) => LeaseStamps.All(new LeaseStamp(BinaryPrimitives.ReadInt64LittleEndian(bytes))),
            LeaseStamps.Bytes => LeaseStamps.Read(bytes),
            _ => throw new WireFormatException($"the stamps of a lease have {bytes.Length} bytes"),
        };
        return stamps.Covers(default) && stamps.Latest <= LeaseClock.StampMax
            ? stamps
            : throw new WireFormatException("a stamp is out of range");
    }
}
