using System.Text.Json;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Detects messages that a new connection delivers again. Nodes before 0.5 send messages without an ID, so this compares contents, unless
/// both copies have an ID (the caller compares those). Equal contents can be legitimate, so it does so only briefly after a reconnect.
/// </summary>
internal sealed class RecentContents
{
    private const int DeliveredMax = 4_000;

    // Twice the time for which a node keeps messages for a silent peer.
    private static readonly TimeSpan RepeatWindow = TimeSpan.FromSeconds(10);

    private readonly Queue<(int Hash, bool HasId, TimeSpan At)> _delivered = [];
    private Dictionary<(int Hash, bool HasId), int> _copies = [];
    private TimeSpan _expectedUntil;

    /// <summary>Expects repeats of the messages delivered from shortly before <c>since</c>, when the new connection opened.</summary>
    public void ExpectRepeats(TimeSpan since, TimeSpan now)
    {
        _expectedUntil = now + RepeatWindow;
        _copies = _delivered
            .Where(message => message.At >= since - RepeatWindow)
            .GroupBy(message => (message.Hash, message.HasId))
            .ToDictionary(copies => copies.Key, copies => copies.Count());
    }

    /// <returns>False if an earlier connection may have delivered the message. Each earlier copy suppresses one repeat at most.</returns>
    public bool TryAdd(string topic, JsonElement message, bool hasId, TimeSpan now)
    {
        var hash = HashCode.Combine(topic, TextOf(message, "name"), TextOf(message, "sender"), TextOf(message, "payload"));
        if (now < _expectedUntil && (TryTakeCopy((hash, false)) || (!hasId && TryTakeCopy((hash, true)))))
            return false;

        if (_delivered.Count == DeliveredMax)
            _delivered.Dequeue();
        _delivered.Enqueue((hash, hasId, now));
        return true;
    }

    private static string TextOf(JsonElement message, string name) => message.TryGetProperty(name, out var value) ? value.ToString() : "";

    private bool TryTakeCopy((int Hash, bool HasId) key)
    {
        if (!_copies.TryGetValue(key, out var copies) || copies == 0)
            return false;

        _copies[key] = copies - 1;
        return true;
    }
}
