using System.Text.Json;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Delivers each message once and in its sender's order, even if the client changes connections. While the old and the new connection are
/// both open (an overlap), the new one's messages are held until the old one has delivered all that came before them. Duplicates are
/// detected by ID.
/// </summary>
/// <param name="missed">Reports a gap (messages may have been lost) in a topic or, with null, in all topics.</param>
internal sealed class MessageInbox(Action<string, JsonElement> deliver, Action<string?> missed)
{
    private const int HeldMax = 2_000;

    // More than can be held, so that the ID of every held duplicate is still known when it is released.
    private const int RecentIdsMax = 2 * HeldMax;

    private HashSet<string> _recentIds = [];
    private HashSet<string> _olderIds = [];
    private (List<(string Topic, JsonElement Message)> Held, HashSet<string> Gaps)? _overlap;

    public void BeginOverlap() => _overlap = ([], []);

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
        if (_overlap is not null)
            DeliverOnce(topic, message);
    }

    public void OnGapInPrevious(string topic) => _overlap?.Gaps.Add(topic);

    /// <param name="isFlushed">Whether the previous connection has delivered everything that was sent before the new one listened.</param>
    public void EndOverlap(bool isFlushed)
    {
        if (_overlap is not { } overlap)
            return;

        _overlap = null;
        foreach (var (topic, message) in overlap.Held)
            DeliverOnce(topic, message);
        foreach (var topic in overlap.Gaps)
            missed(topic);
        if (!isFlushed)
            missed(null);
    }

    /// <summary>A duplicate is also possible after an ordinary reconnect, if the message reaches the new node late.</summary>
    private void DeliverOnce(string topic, JsonElement message)
    {
        var id = message.TryGetProperty("id", out var member) ? member.GetString() : null;
        if (id is not null && (_olderIds.Contains(id) || !_recentIds.Add(id)))
            return;

        if (_recentIds.Count == RecentIdsMax)
            (_olderIds, _recentIds) = (_recentIds, []);

        deliver(topic, message);
    }
}
