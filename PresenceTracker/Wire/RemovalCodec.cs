using Google.Protobuf;
using PresenceTracker.Protocol.Removals;
using static PresenceTracker.Protocol.Removals.RemovalMessage;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the records of the log of commands, and their acknowledgements.</summary>
internal static class RemovalCodec
{
    // A node of 0.14 takes every record for a removal, so a command for a user's connections names an owner that no presence has.
    private const string NoOwner = "none";

    public static MessageKind[] Kinds => [LeaseCodec.Kind("ld", DecodeRequest), LeaseCodec.Kind("lk", DecodeAnswer)];

    public static IMessage Encode(RemovalMessage message) =>
        message switch
        {
            RemovalRequest request => new Schema.RemovalRequest
            {
                First = request.First,
                Records = { request.Records.Select(Encode) },
                Clock = (ulong)request.Clock.Ticks,
            },
            RemovalAnswer answer => new Schema.RemovalAnswer
            {
                First = answer.First,
                Results = { answer.Counts.Select(count => new Schema.RemovalResult { Count = (uint)count }) },
                Clock = (ulong)answer.Clock.Ticks,
            },
            var unknown => throw new WireFormatException($"{unknown.GetType()} is not part of the wire format"),
        };

    private static Schema.RemovalCall Encode(RemovalCall record)
    {
        var filter = record.EndsPresences ? record.Filter : record.Filter with { Topic = ReservedTopics.Bans, Owner = NoOwner };
        return new()
        {
            Topic = filter.Topic ?? "",
            Key = filter.Key ?? "",
            Owner = filter.Owner ?? "",
            Disconnects = record.Disconnects,
            Action = record.Action > RemovalAction.Disconnect ? (uint)record.Action : 0,
            Reason = record.Reason,
            Began = (ulong)record.Began.Ticks,
            IsAwaited = record.IsAwaited,
        };
    }

    private static RemovalRequest DecodeRequest(in FieldIndex fields) =>
        new(
            CheckNumber(fields.Number(Schema.RemovalRequest.FirstFieldNumber)),
            fields.All(Schema.RemovalRequest.RecordsFieldNumber, RecordsMax, DecodeRecord),
            LeaseFields.Stamp(fields, Schema.RemovalRequest.ClockFieldNumber)
        );

    private static RemovalAnswer DecodeAnswer(in FieldIndex fields) =>
        new(
            CheckNumber(fields.Number(Schema.RemovalAnswer.FirstFieldNumber)),
            fields.All(Schema.RemovalAnswer.ResultsFieldNumber, RecordsMax, DecodeCount),
            LeaseFields.Stamp(fields, Schema.RemovalAnswer.ClockFieldNumber)
        );

    private static int DecodeCount(in FieldIndex fields) =>
        fields.Number(Schema.RemovalResult.CountFieldNumber, 0, int.MaxValue, "the count of a removal");

    private static RemovalCall DecodeRecord(in FieldIndex fields)
    {
        var (topic, key, owner) = LeaseFields.Names(fields);
        var filter = new RemovalFilter(NameOrAny(topic), NameOrAny(key), NameOrAny(owner));
        if (filter == default)
            throw new WireFormatException("a removal without a topic, a key or an owner");

        var action = (RemovalAction)fields.Number(Schema.RemovalCall.ActionFieldNumber, 0, (int)RemovalAction.SignOut, "an action");
        if (action == RemovalAction.Remove && fields.Flag(Schema.RemovalCall.DisconnectsFieldNumber))
            action = RemovalAction.Disconnect;

        var reason = LeaseFields.Reason(fields, Schema.RemovalCall.ReasonFieldNumber);
        var record = new RemovalCall(filter, action, reason, LeaseFields.Stamp(fields, Schema.RemovalCall.BeganFieldNumber))
        {
            IsAwaited = fields.Flag(Schema.RemovalCall.IsAwaitedFieldNumber),
        };
        if (record.EndsPresences)
            return record;

        var user = filter.Key ?? throw new WireFormatException("a command without a user");
        return record with { Filter = new RemovalFilter(Topic: null, user, Owner: null) };
    }

    private static string? NameOrAny(string text) => text.Length > 0 ? text : null;

    private static ulong CheckNumber(ulong number) =>
        number is > 0 and <= long.MaxValue ? number : throw new WireFormatException("the number of a removal is out of range");
}
