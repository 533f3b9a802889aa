namespace PresenceTracker.SignalR.Cookies;

/// <summary>What a cookie renewal needs to know about earlier requests to this node. Forgets the oldest entries. Thread-safe.</summary>
internal sealed class RecentActivity
{
    private readonly Table<CookieId, DateTimeOffset?> _sends = new();
    private readonly Table<CookieId, bool> _replaced = new();
    private readonly Table<int, int?> _updates = new();

    public void NoteSend(CookieId cookie, DateTimeOffset time) => _sends.Set(cookie, time);

    /// <summary>When the user last sent on a WebSocket that has this cookie.</summary>
    public DateTimeOffset? LastSendOf(CookieId cookie) => _sends.Get(cookie);

    public void NoteReplaced(CookieId cookie) => _replaced.Set(cookie, true);

    /// <summary>Whether a response has renewed or deleted this cookie.</summary>
    public bool IsReplaced(CookieId cookie) => _replaced.Get(cookie);

    /// <returns>False if the update equals the previous one of that connection and topic.</returns>
    public bool TryNoteUpdate(string? connection, string topic, ReadOnlySpan<byte> update)
    {
        var (presence, content) = (HashCode.Combine(connection, topic), new HashCode());
        content.AddBytes(update);
        var (previous, current) = (_updates.Get(presence), content.ToHashCode());
        _updates.Set(presence, current);
        return previous != current;
    }

    private sealed class Table<TKey, TValue>
        where TKey : notnull
    {
        private const int GenerationSize = 8_000;

        private readonly Lock _gate = new();
        private Dictionary<TKey, TValue> _newer = [];
        private Dictionary<TKey, TValue> _older = [];

        public TValue? Get(TKey key)
        {
            lock (_gate)
                return _newer.TryGetValue(key, out var value) ? value : _older.GetValueOrDefault(key);
        }

        public void Set(TKey key, TValue value)
        {
            lock (_gate)
            {
                if (_newer.Count == GenerationSize)
                    (_older, _newer) = (_newer, []);
                _newer[key] = value;
            }
        }
    }
}
