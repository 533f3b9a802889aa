using System.Text.Json;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Recognizes a repeat by its content, where an ID is missing. Nodes before 0.5 give none to the messages that they publish or pass on.
/// Only a new connection can repeat a message, so contents are compared only for a short time after the connection has changed.
/// </summary>
internal sealed class RecentContents
{
    private const int DeliveredMax = 4_000;

    // Twice the time for which a node keeps messages for a silent peer.
    private static readonly TimeSpan RepeatWindow = TimeSpan.FromSeconds(10);

    private readonly Queue<(int Hash, bool HasId, TimeSpan At)> _delivered = [];
    private Dictionary<(int Hash, bool HasId), int> _copies = [];
    private TimeSpan _expectedUntil;

    /// <param name="since">When the new connection opened.</param>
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
