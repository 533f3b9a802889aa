using System.Text.Json;
using Google.Protobuf;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the states of rooms, and the claims that order their newcomers.</summary>
internal static class RoomCodec
{
    // All claim messages have the same field numbers.
    public static MessageKind[] Kinds =>
        [
            Kind("rc", (in fields) => new ClaimMessage.Claim(RoomOf(fields), StampOf(fields))),
            Kind("rd", (in fields) => new ClaimMessage.ClaimDeferred(RoomOf(fields), StampOf(fields))),
            Kind("rg", (in fields) =>
                new ClaimMessage.ClaimGranted(RoomOf(fields), StampOf(fields), fields.Fixed64(Schema.ClaimGranted.DigestFieldNumber))
            ),
        ];

    public static IMessage Encode(ClaimMessage message) =>
        message switch
        {
            ClaimMessage.Claim(var room, var stamp) => new Schema.Claim { Room = room, Stamp = stamp },
            ClaimMessage.ClaimDeferred(var room, var stamp) => new Schema.ClaimDeferred { Room = room, Stamp = stamp },
            ClaimMessage.ClaimGranted(var room, var stamp, var digest) => new Schema.ClaimGranted
            {
                Room = room,
                Stamp = stamp,
                Digest = digest,
            },
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };

    public static Schema.RoomRow Encode(KeyValuePair<string, RoomValue> row) =>
        new()
        {
            Room = row.Key,
            ClosedAt = (ulong)row.Value.ClosedAt,
            ActiveAt = (ulong)row.Value.ActiveAt,
            IdleTimeout = (ulong)row.Value.IdleTimeout.Ticks,
            Fields =
            {
                row.Value.Fields.Select(each => new Schema.RoomField
                {
                    Name = each.Name,
                    Stamp = (ulong)each.Stamp,
                    Json = UnsafeByteOperations.UnsafeWrap(each.Json.AsMemory()),
                    Initial = each.IsInitial,
                }),
            },
        };

    /// <summary>
    /// Returns a decoder for the rows of one page. It limits the fields of all rows together, which bounds the allocations.
    /// </summary>
    public static FieldIndex.Decoder<KeyValuePair<string, RoomValue>> RowDecoder()
    {
        var elementsLeft = WireLimits.MessageBytesMax / RoomField.OverheadBytes;
        return (in row) =>
        {
            var fields = row.All(Schema.RoomRow.FieldsFieldNumber, --elementsLeft, DecodeField);
            elementsLeft -= fields.Length;
            var value = new RoomValue(
                TableCodec.DecodeTime(row, Schema.RoomRow.ClosedAtFieldNumber),
                TableCodec.DecodeTime(row, Schema.RoomRow.ActiveAtFieldNumber),
                new TimeSpan(TableCodec.DecodeTime(row, Schema.RoomRow.IdleTimeoutFieldNumber)),
                fields
            );
            Check(value);
            return new(row.Text(Schema.RoomRow.RoomFieldNumber, WireLimits.TopicBytesMax, "a room"), value);
        };
    }

    private static MessageKind Kind<T>(string manifest, FieldIndex.Decoder<T> decode)
        where T : ClaimMessage =>
        MessageKind.Of<T, ClaimEnvelope>(manifest, (in fields) => new(SenderCodec.Decode(fields), decode(fields)));

    private static string RoomOf(in FieldIndex fields) => fields.Text(Schema.Claim.RoomFieldNumber, WireLimits.TopicBytesMax, "a room");

    private static ulong StampOf(in FieldIndex fields)
    {
        var stamp = fields.Number(Schema.Claim.StampFieldNumber);
        return stamp <= ClaimMessage.StampMax ? stamp : throw new WireFormatException("the stamp of a claim is too high");
    }

    private static RoomField DecodeField(in FieldIndex fields)
    {
        var json = fields.Utf8Text(Schema.RoomField.JsonFieldNumber, WireLimits.MetaBytesMax, "a field of a room");
        return json.IsEmpty || IsJson(json)
            ? new(
                fields.Text(Schema.RoomField.NameFieldNumber, WireLimits.MetaBytesMax, "the name of a field"),
                TableCodec.DecodeTime(fields, Schema.RoomField.StampFieldNumber),
                [.. json],
                fields.Flag(Schema.RoomField.InitialFieldNumber)
            )
            : throw new WireFormatException("a field of a room is not JSON");
    }

    private static bool IsJson(ReadOnlySpan<byte> utf8)
    {
        var reader = new Utf8JsonReader(utf8);
        try
        {
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    // Merging relies on all of this, and a row that this node accepts must fit into the pages that it forwards.
    private static void Check(RoomValue value)
    {
        if (value.IdleTimeout < RoomValue.IdleTimeoutMin || value.IdleTimeout > RoomValue.IdleTimeoutMax)
            throw new WireFormatException("the idle timeout of a room is out of range");
        if (value.EncodedBytes > PageLimits.BytesMax + RoomField.OverheadBytes)
            throw new WireFormatException("the state of a room is too large");
        if (value.ClosedAt > value.ActiveAt || value.Fields.Any(each => each.Stamp <= value.ClosedAt || each.Stamp > value.ActiveAt))
            throw new WireFormatException("the stamps of a room are out of order");

        for (var index = 1; index < value.Fields.Length; index++)
        {
            if (string.CompareOrdinal(value.Fields[index - 1].Name, value.Fields[index].Name) >= 0)
                throw new WireFormatException("the fields of a room are not ordered by name");
        }
    }
}
