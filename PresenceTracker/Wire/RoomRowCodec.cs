using System.Text.Json;
using Google.Protobuf;
using PresenceTracker.Protocol.Logins;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the value of a room. A node of 0.14 has another form, with a register for each property.</summary>
internal static class RoomRowCodec
{
    // Limits the fields and seats of all rows of a message together, which bounds the allocations.
    private const int ElementsMax = WireLimits.MessageBytesMax / PreviousRelease.FieldOverheadBytes;

    public static Schema.RoomRow Encode(string room, RoomValue value)
    {
        var row = EncodeCommonFields(room, value);
        row.WrittenAt = (ulong)value.WrittenAt;
        row.OpenedAt = (ulong)value.OpenedAt;
        row.ExpiredAt = (ulong)value.ExpiredAt;
        row.State = UnsafeByteOperations.UnsafeWrap(value.State?.Utf8 ?? default);
        row.Writers.AddRange(value.Writers.Select(each => new Schema.RoomWriter { Process = each.Process, Stamp = (ulong)each.Stamp }));
        row.Seats.AddRange(value.Seats.Select(each => new Schema.RoomSeat { Process = each.Process, Member = Encode(each.Member) }));
        row.Occupancy = (uint)value.Duties.Occupancy;
        row.DoneDueAt = (ulong)value.Duties.DoneDueAt;
        row.Runner = value.Duties.Runner;
        return row;
    }

    /// <summary>All fields get the stamp of the write, so that they win or lose together.</summary>
    public static Schema.RoomRow EncodeForPreviousRelease(string room, RoomValue value)
    {
        var row = EncodeCommonFields(room, value);
        if (value.State is null)
            return row;

        // That node would otherwise keep a property that the write has removed. It discards the fields before a close.
        row.ClosedAt = (ulong)(value.WrittenAt - 1);
        foreach (var (name, json) in PreviousRelease.Split(value.State))
        {
            var field = new Schema.RoomField
            {
                Name = name,
                Stamp = (ulong)value.WrittenAt,
                Json = UnsafeByteOperations.UnsafeWrap(json),
            };
            row.Fields.Add(field);
        }

        return row;
    }

    public static Schema.RoomPresence Encode(RoomPresence presence)
    {
        var place = new byte[RoomPlace.Bytes];
        var attempt = new byte[ClientAttempt.Bytes];
        presence.Place.Write(place);
        presence.Attempt.Write(attempt);
        return new()
        {
            Key = presence.Key,
            Owner = presence.Owner,
            Meta = UnsafeByteOperations.UnsafeWrap(presence.Meta.Utf8),
            Place = UnsafeByteOperations.UnsafeWrap(place),
            ClientAttempt = UnsafeByteOperations.UnsafeWrap(attempt),
            Since = (ulong)presence.SinceUnixSeconds,
        };
    }

    /// <summary>Returns a decoder for the rows of one page.</summary>
    public static FieldIndex.Decoder<KeyValuePair<string, RoomValue>> RowDecoder()
    {
        var elementsLeft = ElementsMax;
        return (in row) =>
            new(row.Text(Schema.RoomRow.RoomFieldNumber, WireLimits.TopicBytesMax, "a room"), DecodeValue(row, ref elementsLeft));
    }

    public static RoomValue DecodeValue(ReadOnlySpan<byte> bytes)
    {
        var elementsLeft = ElementsMax;
        return DecodeValue(new FieldIndex(bytes), ref elementsLeft);
    }

    public static RoomPresence DecodePresence(in FieldIndex fields)
    {
        var place = fields.Bytes(Schema.RoomPresence.PlaceFieldNumber);
        var attempt = fields.Bytes(Schema.RoomPresence.ClientAttemptFieldNumber);
        if (place.Length != RoomPlace.Bytes || attempt.Length != ClientAttempt.Bytes)
            throw new WireFormatException("the place or the client attempt of a member has another length");

        return new(
            fields.Text(Schema.RoomPresence.KeyFieldNumber, WireLimits.KeyBytesMax, "a key"),
            fields.Text(Schema.RoomPresence.OwnerFieldNumber, WireLimits.OwnerBytesMax, "an owner"),
            ChangesCodec.DecodeMeta(fields.Bytes(Schema.RoomPresence.MetaFieldNumber)),
            RoomPlace.Read(place),
            ClientAttempt.Read(attempt),
            TableCodec.DecodeTime(fields, Schema.RoomPresence.SinceFieldNumber)
        );
    }

    private static Schema.RoomRow EncodeCommonFields(string room, RoomValue value) =>
        new()
        {
            Room = room,
            ClosedAt = (ulong)value.ClosedAt,
            ActiveAt = (ulong)value.ActiveAt,
            IdleTimeout = (ulong)value.IdleTimeout.Ticks,
        };

    private static RoomValue DecodeValue(in FieldIndex row, ref int elementsLeft)
    {
        var common = new RoomValue
        {
            ClosedAt = TableCodec.DecodeTime(row, Schema.RoomRow.ClosedAtFieldNumber),
            ActiveAt = TableCodec.DecodeTime(row, Schema.RoomRow.ActiveAtFieldNumber),
            IdleTimeout = new TimeSpan(TableCodec.DecodeTime(row, Schema.RoomRow.IdleTimeoutFieldNumber)),
        };
        var value = row.Has(Schema.RoomRow.WrittenAtFieldNumber)
            ? DecodeWhole(row, common, ref elementsLeft)
            : DecodeFromPreviousRelease(row, common, ref elementsLeft);
        Check(value);
        return value;
    }

    private static RoomValue DecodeWhole(in FieldIndex row, RoomValue common, ref int elementsLeft)
    {
        var state = row.Bytes(Schema.RoomRow.StateFieldNumber);
        var seats = row.All(Schema.RoomRow.SeatsFieldNumber, elementsLeft, DecodeSeat);
        elementsLeft -= seats.Length;
        var occupancy = row.Number(Schema.RoomRow.OccupancyFieldNumber, 0, (int)RoomOccupancy.Emptying, "the occupancy of a room");
        return common with
        {
            State = state.IsEmpty ? null : Meta.TryParse(state, out _) ?? throw InvalidState(),
            OpenedAt = TableCodec.DecodeTime(row, Schema.RoomRow.OpenedAtFieldNumber),
            WrittenAt = TableCodec.DecodeTime(row, Schema.RoomRow.WrittenAtFieldNumber),
            ExpiredAt = TableCodec.DecodeTime(row, Schema.RoomRow.ExpiredAtFieldNumber),
            Writers = row.All(Schema.RoomRow.WritersFieldNumber, RoomValue.WritersMax, DecodeWriter),
            Seats = seats,
            Duties = new(
                (RoomOccupancy)occupancy,
                TableCodec.DecodeTime(row, Schema.RoomRow.DoneDueAtFieldNumber),
                row.Fixed64(Schema.RoomRow.RunnerFieldNumber)
            ),
        };
    }

    private static RoomValue DecodeFromPreviousRelease(in FieldIndex row, RoomValue common, ref int elementsLeft)
    {
        var fields = row.All(Schema.RoomRow.FieldsFieldNumber, elementsLeft, DecodeField);
        elementsLeft -= fields.Length;
        if (fields.IsEmpty)
            return common with { WrittenAt = common.ClosedAt, ExpiredAt = common.ActiveAt };

        // The close of a row with fields can be one that was sent to replace them. A real one has also removed the members.
        return common with
        {
            ClosedAt = 0,
            State = PreviousRelease.Join(fields.Select(field => (field.Name, field.Json))) ?? throw InvalidState(),
            OpenedAt = fields.Min(field => field.Stamp),
            WrittenAt = fields.Max(field => field.Stamp),
        };
    }

    private static RoomWriter DecodeWriter(in FieldIndex fields) =>
        new(fields.Fixed64(Schema.RoomWriter.ProcessFieldNumber), TableCodec.DecodeTime(fields, Schema.RoomWriter.StampFieldNumber));

    private static RoomSeat DecodeSeat(in FieldIndex fields)
    {
        var member = new FieldIndex(fields.Bytes(Schema.RoomSeat.MemberFieldNumber, "RoomSeat", "member"));
        return new(fields.Fixed64(Schema.RoomSeat.ProcessFieldNumber), DecodePresence(member));
    }

    private static (string Name, long Stamp, byte[] Json) DecodeField(in FieldIndex fields)
    {
        var json = fields.Utf8Text(Schema.RoomField.JsonFieldNumber, PreviousRelease.FieldBytesMax, "a field of a room");
        if (!json.IsEmpty && !IsJson(json))
            throw InvalidState();

        var name = fields.Text(Schema.RoomField.NameFieldNumber, PreviousRelease.FieldBytesMax, "the name of a field");
        return (name, TableCodec.DecodeTime(fields, Schema.RoomField.StampFieldNumber), json.ToArray());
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

    private static WireFormatException InvalidState() => new("the state of a room is not a valid JSON object");

    // Merging relies on all of this, and a row that this node accepts must fit into the messages that it sends.
    private static void Check(RoomValue value)
    {
        if (value.IdleTimeout < RoomValue.IdleTimeoutMin || value.IdleTimeout > RoomValue.IdleTimeoutMax)
            throw new WireFormatException("the idle timeout of a room is out of range");
        if (value.State?.Utf8.Length + value.SeatsBytes > PageLimits.BytesMax || value.SeatsBytes > RoomValue.SeatsBytesMax)
            throw new WireFormatException("the value of a room is too large");

        var latest = Math.Max(value.WrittenAt, Math.Max(value.ClosedAt, value.ExpiredAt));
        var isOpenInOrder = value.ClosedAt < value.OpenedAt && value.ExpiredAt < value.ActiveAt;
        if (latest > value.ActiveAt || value.OpenedAt > value.WrittenAt || (value.IsOpen && !isOpenInOrder))
            throw new WireFormatException("the stamps of a room are out of order");
    }
}
