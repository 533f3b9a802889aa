namespace PresenceTracker.SignalR.Sessions;

/// <summary>The sockets that must authenticate and have not yet. At the limit, the oldest is closed. Thread-safe.</summary>
internal sealed class UnauthenticatedSessions(int bytesMax)
{
    // A connection, and the largest frame that it can be receiving.
    private const int SessionBytes = 64 * 1024;

    private static readonly Refusal TooMany = new(
        PresenceErrorCode.Overloaded,
        "Unauthenticated connections reached their memory limit, so the oldest was closed (option: NodeQueueBytesMax)."
    );

    private readonly OrderedDictionary<ClientSession, bool> _oldestFirst = [];

    public long Bytes => (long)_oldestFirst.Count * SessionBytes;

    public void Set(ClientSession session, bool isWaiting)
    {
        ClientSession? oldest = null;
        lock (_oldestFirst)
        {
            _ = isWaiting ? _oldestFirst.TryAdd(session, true) : _oldestFirst.Remove(session);
            if (Bytes > bytesMax)
                _oldestFirst.Remove(oldest = _oldestFirst.GetAt(0).Key);
        }

        oldest?.Close(TooMany);
    }
}
