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
    // Clients of one application tend to choose the same view ids, and then share the whole hub message too.
    private const int SharedIdsMax = 8;

    // The punctuation around a name, and the two numbers of a count.
    private const int ItemOverheadBytes = 32;

    private readonly List<string> _sharedIds = new(capacity: 1);
    private EncodingCache? _messages;

    /// <summary>An estimate of the payload's size.</summary>
    public long Bytes { get; } =
        change.Rows.Sum(row => row.Key.Length + ItemOverheadBytes + PhoenixJson.EstimateBytes(row.After) + (row.Fields?.Utf8.Length ?? 0))
        + change.Counts.Sum(count => count.Topic.Length + ItemOverheadBytes)
        + (change.Order?.Sum(key => key.Length) ?? 0);

    public bool IsLarge => Bytes > SharedPayload.LargeBytes;

    /// <summary>The change of a single topic's count, as a <c>presence_count</c> event.</summary>
    public FeedMessage AsCount => field ??= FeedMessage.Count(change.Counts[0].Topic, change.Counts[0].After!.Value);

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

    private static void WriteNames(Utf8JsonWriter json, string member, IEnumerable<string> names)
    {
        json.WriteStartArray(member);
        foreach (var name in names)
            json.WriteStringValue(name);
        json.WriteEndArray();
    }

    private FeedMessage Encode(string? topic, FeedMetrics metrics)
    {
        var message = FeedMessage.ViewChange(_sharedIds[0], topic, extras => new PresencePayload(json => Write(json, extras)));
        metrics.Encoded(message);
        return message;
    }

    private void Write(Utf8JsonWriter json, MetaExtras extras)
    {
        json.WriteStartObject();
        if (change.IsReset)
            json.WriteBoolean("reset", true);
        if (change.IsReset || change.SetRows.Any() || change.Counts.Any(count => count.After is not null))
            WriteSet(json, extras);
        if (change.Removed.Any())
            WriteNames(json, "remove", change.Removed);
        if (change.Order is { } order)
            WriteNames(json, "order", order);
        if (change.Total is { } total)
            json.WriteNumber("total", total);
        json.WriteEndObject();
    }

    private void WriteSet(Utf8JsonWriter json, MetaExtras extras)
    {
        json.WriteStartObject("set");
        foreach (var row in change.SetRows)
            PhoenixJson.WriteEntry(json, row.Key, row.After, extras, row.Fields);
        foreach (var count in change.Counts.Where(count => count.After is not null))
        {
            json.WritePropertyName(count.Topic);
            PresencePayload.WriteCount(json, count.After!.Value);
        }

        json.WriteEndObject();
    }
}
