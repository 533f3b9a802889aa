namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Holds back messages until a starting node has enforced its bans. A node without a store accepts listeners before then, and one of them
/// may be banned. Thread-safe.
/// </summary>
internal sealed class EarlyMessages
{
    private const int BytesMax = 4 * 1024 * 1024;
    private const int OverheadBytes = 1024;

    private readonly Queue<Action> _deliveries = new();
    private long _bytes;
    private volatile bool _isReleased;

    public bool IsReleased => _isReleased;

    /// <returns>True if the message was queued, or dropped for lack of room. False after the release: the caller delivers it.</returns>
    public bool TryHold(int payloadBytes, Action deliver)
    {
        lock (_deliveries)
        {
            if (!_isReleased && (_bytes += payloadBytes + OverheadBytes) <= BytesMax)
                _deliveries.Enqueue(deliver);
            return !_isReleased;
        }
    }

    /// <summary>Delivers the held messages, in order and before any later one.</summary>
    /// <returns>False if some were dropped for lack of room.</returns>
    public bool Release()
    {
        lock (_deliveries)
        {
            while (_deliveries.TryDequeue(out var deliver))
                deliver();
            _isReleased = true;
            return _bytes <= BytesMax;
        }
    }
}
