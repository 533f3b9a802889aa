namespace PresenceTracker.SignalR.Cookies;

/// <summary>
/// What this node remembers of earlier requests, to decide whether a later one may renew its cookie, and from which origin it may use it.
/// Forgets the oldest entries. Thread-safe.
/// </summary>
internal sealed class RecentActivity
{
    private const int Capacity = 8_000;

    private readonly RecentEntries<CookieId, DateTimeOffset?> _sends = new(Capacity);
    private readonly RecentEntries<CookieId, bool> _replaced = new(Capacity);
    private readonly RecentEntries<int, int?> _updates = new(Capacity);
    private readonly RecentEntries<string, string> _origins = new(Capacity);

    /// <summary>
    /// Remembers the application's public origin, if a proxy hides it and the browser confirms it. That holds only for the sign-in or user
    /// that made the request, because any client other than a browser can forge the confirmation.
    /// </summary>
    public void NoteOrigin(string caller, HttpRequest request)
    {
        if (RequestOrigin.HiddenByProxy(request) is { } origin)
            _origins.Set(caller, origin);
    }

    public string? OriginOf(string caller) => _origins.Get(caller);

    public void NoteSend(CookieId cookie, DateTimeOffset time) => _sends.Set(cookie, time);

    /// <summary>When the user last sent on a WebSocket that has this cookie.</summary>
    public DateTimeOffset? LastSendOf(CookieId cookie) => _sends.Get(cookie);

    public void NoteReplaced(CookieId cookie) => _replaced.Set(cookie, true);

    /// <summary>Whether a response has renewed or deleted this cookie.</summary>
    public bool IsReplaced(CookieId cookie) => _replaced.Get(cookie);

    /// <summary>
    /// Records a meta update. A new meta is user activity, which renews a sliding cookie. A client's automatic retry of a rejected update
    /// is not, or an idle tab would stay signed in. Only hashes are kept, to bound the memory; a collision misjudges one update.
    /// </summary>
    /// <returns>False if the update equals the previous one of that connection and topic.</returns>
    public bool TryNoteUpdate(string? connection, string topic, ReadOnlySpan<byte> update)
    {
        var (presence, content) = (HashCode.Combine(connection, topic), new HashCode());
        content.AddBytes(update);
        var (previous, current) = (_updates.Get(presence), content.ToHashCode());
        _updates.Set(presence, current);
        return previous != current;
    }
}
