using System.Text.Json;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Delivers each message once and in its sender's order, even if the client changes connections. While the old and the new connection are
/// both open (an overlap), the new one's messages are held until the old one has delivered all that came before them. Duplicates are
/// detected by ID or, because older nodes send none, by content for a short time after the change (<see cref="RecentContents"/>).
/// </summary>
/// <param name="missed">Reports a gap (messages may have been lost) in a topic or, with null, in all topics.</param>
internal sealed class MessageInbox(ClientLoop loop, Action<string, JsonElement> deliver, Action<string?> missed)
{
    private const int HeldMax = 2_000;

    // More than can be held, so that the ID of every held duplicate is still known when it is released.
    private const int RecentIdsMax = 2 * HeldMax;

    private readonly RecentContents _contents = new();
    private HashSet<string> _recentIds = [];
    private HashSet<string> _olderIds = [];
    private (List<(string Topic, JsonElement Message)> Held, HashSet<string> Gaps, TimeSpan Since)? _overlap;

    public void BeginConnection()
    {
        if (_overlap is null)
            _contents.ExpectRepeats(since: loop.Now, loop.Now);
    }

    public void BeginOverlap() => _overlap = ([], [], loop.Now);

    public void Receive(string topic, JsonElement message)
    {
        if (_overlap is not { } overlap)
        {
            DeliverOnce(topic, message);
            return;
        }

        overlap.Held.Add((topic, message));
        if (overlap.Held.Count == HeldMax)
            EndOverlap(isFlushed: false);
    }

    public void ReceiveFromPrevious(string topic, JsonElement message)
    {
        if (_overlap is { } overlap)
            DeliverOnce(topic, message, overlap.Gaps);
    }

    public void OnGapInPrevious(string topic) => _overlap?.Gaps.Add(topic);

    /// <param name="isFlushed">Whether the previous connection has delivered everything that was sent before the new one listened.</param>
    public void EndOverlap(bool isFlushed)
    {
        if (_overlap is not { } overlap)
            return;

        _overlap = null;
        _contents.ExpectRepeats(overlap.Since, loop.Now);
        foreach (var (topic, message) in overlap.Held)
            DeliverOnce(topic, message, overlap.Gaps);
        foreach (var topic in overlap.Gaps)
            missed(topic);
        if (!isFlushed)
            missed(null);
    }

    /// <summary>A duplicate is also possible after an ordinary reconnect, if the message reaches the new node late.</summary>
    /// <param name="gaps">During an overlap, collects the topics with a gap, which are reported when it ends.</param>
    private void DeliverOnce(string topic, JsonElement message, HashSet<string>? gaps = null)
    {
        var id = message.TryGetProperty("id", out var member) ? member.GetString() : null;
        if (id is not null && (_olderIds.Contains(id) || !_recentIds.Add(id)))
            return;

        if (_recentIds.Count == RecentIdsMax)
            (_olderIds, _recentIds) = (_recentIds, []);

        // A message with the same content as an earlier one may still be a new one, so skipping it counts as a gap.
        if (_contents.TryAdd(topic, message, hasId: id is not null, loop.Now))
            deliver(topic, message);
        else if (gaps is not null)
            gaps.Add(topic);
        else
            missed(topic);
    }
}
