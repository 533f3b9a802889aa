using System.Text.Json;
using PresenceTracker.SignalR.Phoenix;
using PresenceTracker.Views;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// A change to the result of a view (a live query), as a <c>presence_view</c> event. All clients that receive it share its payload.
/// Thread-safe.
/// </summary>
internal sealed class ViewFrame(ViewChange change)
{
    // A message is the payload plus the id that the client gave its view. Clients tend to choose the same ids, so the messages for the
    // first few ids are cached, by position in _sharedIds. Only message 0 encodes the payload; the others reuse it.
    private const int SharedIdsMax = 8;

    // The punctuation around a name, and the two numbers of a count.
    private const int ItemOverheadBytes = 32;

    private readonly List<string> _sharedIds = new(capacity: 1);
    private EncodingCache? _messages;

    /// <summary>An estimate of the payload's size.</summary>
    public long Bytes { get; } =
        change.Rows.Sum(row => BytesOf(row.Key, row.After, row.Fields))
        + change.Counts.Sum(count => count.Topic.Length + ItemOverheadBytes + BytesOf(count.PreviewAfter))
        + (change.Page.Groups?.Items.Sum(group => group.Name.Length + ItemOverheadBytes) ?? 0)
        + (change.Page.Order?.Sum(key => key.Length) ?? 0);

    public bool IsLarge => Bytes > SharedPayload.LargeBytes;

    /// <summary>The change of a single topic's count, as a <c>presence_count</c> event.</summary>
    public FeedMessage AsCount => field ??= FeedMessage.Count(change.Counts[0].Topic, change.Counts[0].After);

    public FeedMessage MessageFor(string id, string? topic, FeedMetrics metrics)
    {
        lock (_sharedIds)
        {
            // A slow client keeps this frame alive until it has read it, so a large encoding is referenced only weakly.
            _messages ??= new EncodingCache(SharedIdsMax, isWeak: IsLarge);
            if (_sharedIds.Count < SharedIdsMax && !_sharedIds.Contains(id))
                _sharedIds.Add(id);

            var first = _messages.GetOrAdd(0, (Frame: this, topic, metrics), static args => args.Frame.Encode(args.topic, args.metrics));
            return _sharedIds.IndexOf(id) is >= 0 and var slot
                ? _messages.GetOrAdd(slot, (first, id), static args => args.first.WithViewId(args.id))
                : first.WithViewId(id);
        }
    }

    private static long BytesOf(string key, KeyPresences presences, Meta? fields) =>
        key.Length + ItemOverheadBytes + PhoenixJson.EstimateBytes(presences) + (fields?.Utf8.Length ?? 0);

    private static long BytesOf(TopicPreview? preview) =>
        preview?.Entries.Sum(entry => BytesOf(entry.Key, entry.Presences, preview.Fields?.GetValueOrDefault(entry.Key))) ?? 0;

    private static void WriteGroups(Utf8JsonWriter json, GroupCounts groups)
    {
        json.WriteStartObject("groups");
        foreach (var (name, keys) in groups.Items)
            json.WriteNumber(name, keys);
        json.WriteEndObject();
    }

    private static void WritePreview(Utf8JsonWriter json, TopicPreview preview, MetaExtras extras)
    {
        json.WriteStartObject("users");
        foreach (var (index, (key, presences)) in preview.Entries.Index())
            PhoenixJson.WriteEntry(json, key, presences, extras, preview.Fields?.GetValueOrDefault(key), index);
        json.WriteEndObject();
    }

    private FeedMessage Encode(string? topic, FeedMetrics metrics)
    {
        var message = FeedMessage.ViewChange(_sharedIds[0], topic, (extras, _) => JsonText.Of(json => Write(json, extras)));
        metrics.Encoded(message);
        return message;
    }

    private void Write(Utf8JsonWriter json, MetaExtras extras)
    {
        json.WriteStartObject();
        if (change.IsReset)
            json.WriteBoolean("reset", true);
        if (change.IsReset || change.SetRows.Any() || change.Counts.Length > 0)
            WriteSet(json, extras);
        if (change.Removed.Any())
            PresencePayload.WriteKeys(json, "remove", change.Removed);
        if (change.Page.Order is { } order)
            PresencePayload.WriteKeys(json, "order", order);
        if (change.Page.Total is { } total)
            json.WriteNumber("total", total);
        if (change.Page.HasMore is { } hasMore)
            json.WriteBoolean("hasMore", hasMore);
        if (change.Page.Offset is { } offset)
            json.WriteNumber("offset", offset);
        if (change.Page.Groups is { } groups)
            WriteGroups(json, groups);
        json.WriteEndObject();
    }

    private void WriteSet(Utf8JsonWriter json, MetaExtras extras)
    {
        json.WriteStartObject("set");
        foreach (var row in change.SetRows)
            PhoenixJson.WriteEntry(json, row.Key, row.After, extras, row.Fields, index: null);
        foreach (var count in change.Counts)
        {
            json.WriteStartObject(count.Topic);
            PresencePayload.WriteCount(json, count.After);
            if (count.PreviewAfter is { } preview)
                WritePreview(json, preview, extras);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }
}
