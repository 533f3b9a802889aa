using PresenceTracker.Load;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// While the node sheds, lets other work run between a connection's messages. A send completes synchronously, so the connection's whole
/// backlog would otherwise be one work item. Thread-safe.
/// </summary>
internal sealed class MessagePacer(ProcessLoad load)
{
    // With a pause after every message, a node near its capacity falls behind.
    private const int MessagesPerBatch = 6;

    private int _messages;
    private volatile Task? _pause;

    public bool IsPaused => _pause is { IsCompleted: false };

    public bool WasEverPaused => _pause is not null;

    public void OnMessage()
    {
        load.Updates.Count(1);
        Interlocked.Increment(ref _messages);
    }

    /// <summary>The connection has no backlog, because its reader has to wait for data.</summary>
    public void OnCaughtUp() => Volatile.Write(ref _messages, 0);

    /// <summary>Await it before the connection's next call is handled.</summary>
    public Task PauseIfDueAsync()
    {
        if (Volatile.Read(ref _messages) < MessagesPerBatch || load.Latest.SheddingInterval == TimeSpan.Zero)
            return Task.CompletedTask;

        Volatile.Write(ref _messages, 0);
        return _pause is { IsCompleted: false } pause ? pause : _pause = load.LowPriority.YieldAsync();
    }
}
