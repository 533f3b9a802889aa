using Google.Protobuf;
using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the messages of the replicated tables: bans, last-seen times and the states of rooms.</summary>
internal static class TableCodec
{
    public static MessageKind[] Kinds =>
        [
            Kind("tb", (in fields) => new TableMessage.BanPage(DecodePage(fields, DecodeBan))),
            Kind("ts", (in fields) => new TableMessage.LastSeenPage(DecodePage(fields, DecodeLastSeen))),
            Kind("tr", (in fields) => new TableMessage.RoomPage(DecodePage(fields, RoomRowCodec.RowDecoder()))),
            Kind("ta", (in fields) => new TableMessage.PageAck(fields.Number(Schema.PageAck.NumberFieldNumber))),
        ];

    public static IMessage Encode(TableMessage message) =>
        message switch
        {
            TableMessage.BanPage(var page) => new Schema.BanPage
            {
                To = page.To,
                Number = page.Number,
                Rows = { page.Rows.Select(Encode) },
                Last = page.IsLast,
            },
            TableMessage.LastSeenPage(var page) => new Schema.LastSeenPage
            {
                To = page.To,
                Number = page.Number,
                Rows = { page.Rows.Select(Encode) },
                Last = page.IsLast,
            },
            TableMessage.RoomPage(var page) rooms => new Schema.RoomPage
            {
                To = page.To,
                Number = page.Number,
                Rows = { page.Rows.Select(row => Encode(row, rooms.IsForPreviousRelease)) },
                Last = page.IsLast,
            },
            TableMessage.PageAck(var number) => new Schema.PageAck { Number = number },
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };

    private static Schema.RoomRow Encode(KeyValuePair<string, RoomValue> row, bool isForPreviousRelease) =>
        isForPreviousRelease ? RoomRowCodec.EncodeForPreviousRelease(row.Key, row.Value) : RoomRowCodec.Encode(row.Key, row.Value);

    private static MessageKind Kind<T>(string manifest, FieldIndex.Decoder<T> decode)
        where T : TableMessage =>
        MessageKind.Of<T, TableEnvelope>(manifest, (in fields) => new(SenderCodec.Decode(fields), decode(fields)));

    // The pages of all tables have the same field numbers.
    private static TablePage<TKey, TValue> DecodePage<TKey, TValue>(
        in FieldIndex fields,
        FieldIndex.Decoder<KeyValuePair<TKey, TValue>> decodeRow
    ) =>
        new(
            fields.Fixed64(Schema.BanPage.ToFieldNumber),
            fields.Number(Schema.BanPage.NumberFieldNumber),
            fields.All(Schema.BanPage.RowsFieldNumber, PageLimits.RowsMaxOfProtocol, decodeRow),
            fields.Flag(Schema.BanPage.LastFieldNumber)
        );

    // The stamp orders the bans and unbans of a key, and KeepUntil is when the bans that this row replaced would have ended. UnstampedUntil
    // is for bans that were listed without a stamp.
    private static Schema.BanRow Encode(KeyValuePair<BanKey, BanValue> row)
    {
        var (key, value) = row;
        var encoded = new Schema.BanRow
        {
            Key = key.Key,
            Stamp = (ulong)value.Stamp,
            Until = (ulong)value.Until,
            Reason = value.Reason,
            KeepUntil = (ulong)value.KeepUntil,
            UnstampedUntil = (ulong)value.UnstampedUntil,
        };
        if (key.Topic is not null)
            encoded.Topic = key.Topic;

        return encoded;
    }

    private static KeyValuePair<BanKey, BanValue> DecodeBan(in FieldIndex fields) =>
        new(
            new BanKey(
                fields.Text(Schema.BanRow.KeyFieldNumber, BanKey.KeyBytesMax, "a banned key"),
                fields.OptionalText(Schema.BanRow.TopicFieldNumber, WireLimits.MetaBytesMax, "a topic")
            ),
            new BanValue(
                DecodeTime(fields, Schema.BanRow.StampFieldNumber),
                DecodeTime(fields, Schema.BanRow.UntilFieldNumber),
                fields.Text(Schema.BanRow.ReasonFieldNumber, WireLimits.MetaBytesMax, "the reason of a ban"),
                DecodeTime(fields, Schema.BanRow.KeepUntilFieldNumber),
                DecodeTime(fields, Schema.BanRow.UnstampedUntilFieldNumber)
            )
        );

    // The rank is a time that decides between two rows of one key. It is written as its difference from the last-seen time.
    private static Schema.LastSeenRow Encode(KeyValuePair<string, LastSeenValue> row) =>
        new()
        {
            Key = row.Key,
            At = (ulong)row.Value.At,
            RankStep = row.Value.Rank - row.Value.At,
        };

    private static KeyValuePair<string, LastSeenValue> DecodeLastSeen(in FieldIndex fields)
    {
        var at = DecodeTime(fields, Schema.LastSeenRow.AtFieldNumber);
        var zigzag = fields.Number(Schema.LastSeenRow.RankStepFieldNumber);
        var step = (long)(zigzag >> 1) ^ -(long)(zigzag & 1);
        return step >= -at && step <= UtcTicks.Max - at
            ? new(fields.Text(Schema.LastSeenRow.KeyFieldNumber, WireLimits.KeyBytesMax, "a key"), new LastSeenValue(at + step, at))
            : throw new WireFormatException("a last-seen rank is not a valid time");
    }

    public static long DecodeTime(in FieldIndex fields, int field) =>
        fields.Number(field) is var ticks and <= (ulong)UtcTicks.Max
            ? (long)ticks
            : throw new WireFormatException("a time after the year 9999");
}
