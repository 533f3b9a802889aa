using PresenceTracker.AkkaCluster;
using static PresenceTracker.Wire.ClientMessage;

namespace PresenceTracker.Wire;

/// <summary>
/// Encodes and decodes topic events for clients and for <see cref="PresenceNews"/>. Each event contains its whole presence, because the
/// receiver may have no earlier state. Only its node is omitted, if it equals that of the presence before it (<c>previousNode</c>).
/// </summary>
internal static class NewsCodec
{
    public static Schema.News Encode(News news) =>
        new()
        {
            Session = news.Session,
            Number = news.Number,
            Reading = news.SubscriptionId,
            Kind = (uint)news.Kind,
            Events = { Encode(news.Events) },
            Refusal = news.Refusal ?? "",
        };

    public static News Decode(in FieldIndex fields)
    {
        var refusal = fields.Text(Schema.News.RefusalFieldNumber, WireLimits.RefusalBytesMax, "a refusal");
        return new News(
            fields.Number(Schema.News.SessionFieldNumber),
            fields.Number(Schema.News.NumberFieldNumber),
            fields.Number(Schema.News.ReadingFieldNumber),
            (NewsKind)fields.Number(Schema.News.KindFieldNumber, 0, (int)NewsKind.EndOfState, "a kind of news"),
            DecodeEvents(fields, Schema.News.EventsFieldNumber),
            refusal.Length > 0 ? refusal : null
        );
    }

    public static Schema.PresenceNews Encode(PresenceNews news) =>
        new()
        {
            Topic = news.Topic,
            Events = { Encode(news.Events) },
            Count = ClientCodec.Encode(news.Count),
        };

    public static PresenceNews DecodePublished(in FieldIndex fields) =>
        new(
            fields.Text(Schema.PresenceNews.TopicFieldNumber, WireLimits.TopicBytesMax, "a topic"),
            DecodeEvents(fields, Schema.PresenceNews.EventsFieldNumber),
            ClientCodec.DecodeCount(new FieldIndex(fields.Bytes(Schema.PresenceNews.CountFieldNumber)))
        );

    private static List<Schema.Event> Encode(ImmutableArray<PresenceEvent> events)
    {
        var encoded = new List<Schema.Event>(events.Length);
        NodeId? previousNode = null;
        foreach (var change in events)
        {
            var entry = new Schema.Event
            {
                Kind = (uint)change.Kind,
                Reason = (uint)change.Reason,
                Presence = Encode(change.Presence, ref previousNode),
                Previous = change.Previous is null ? null : Encode(change.Previous, ref previousNode),
            };
            if (change.Reason == LeaveReason.Removed)
            {
                // The reason Removed travels as Untracked, with a text in RemovedFor.
                entry.Reason = (uint)LeaveReason.Untracked;
                entry.RemovedFor = change.ReasonText ?? "";
            }

            encoded.Add(entry);
        }

        return encoded;
    }

    // The replica is the node and shard that wrote the presence, and the dot is the sequence number of that write.
    private static Schema.Listed Encode(Presence presence, ref NodeId? previousNode)
    {
        var replica = NamesCodec.Encode(presence.Replica, previousNode);
        previousNode = presence.Node;
        return new Schema.Listed { Replica = replica, Entry = ChangesCodec.Encode(presence, presence.Dot) };
    }

    private static ImmutableArray<PresenceEvent> DecodeEvents(in FieldIndex fields, int field)
    {
        NodeId? previousNode = null;
        return fields.All(field, WireLimits.EntriesMax, (in element) => DecodeEvent(element, ref previousNode));
    }

    private static PresenceEvent DecodeEvent(in FieldIndex fields, ref NodeId? previousNode)
    {
        var kind = (PresenceEventKind)fields.Number(Schema.Event.KindFieldNumber, 0, (int)PresenceEventKind.Updated, "a kind of event");
        var reason = (LeaveReason)fields.Number(Schema.Event.ReasonFieldNumber, 0, (int)LeaveReason.NodeDown, "a reason");
        var presence = DecodeListed(fields.Bytes(Schema.Event.PresenceFieldNumber, "an event", "presence"), ref previousNode);
        var previous = fields.Has(Schema.Event.PreviousFieldNumber)
            ? DecodeListed(fields.Bytes(Schema.Event.PreviousFieldNumber), ref previousNode)
            : null;
        if ((previous is not null) != (kind == PresenceEventKind.Updated))
            throw new WireFormatException("a previous presence is required for an update and not allowed for other events");

        var removedFor = fields.OptionalText(Schema.Event.RemovedForFieldNumber, WireLimits.RemovalTextBytesMax, "the reason of a removal");
        return new PresenceEvent(kind, presence, previous, removedFor is null ? reason : LeaveReason.Removed) { ReasonText = removedFor };
    }

    private static Presence DecodeListed(ReadOnlySpan<byte> message, ref NodeId? previousNode)
    {
        var fields = new FieldIndex(message);
        var replica = NamesCodec.DecodeReplica(fields.Bytes(Schema.Listed.ReplicaFieldNumber, "a presence", "replica"), previousNode);
        previousNode = replica.Node;
        var (dot, since) = (0UL, (uint?)null);
        return ChangesCodec.DecodeEntry(new(fields.Bytes(Schema.Listed.EntryFieldNumber)), replica, ulong.MaxValue, ref dot, ref since);
    }
}
