namespace PresenceTracker.SignalR.Sending;

/// <summary>What an <see cref="Outbox"/> needs from the session of its connection.</summary>
internal interface IOutboxOwner
{
    SendBudget Budget { get; }

    /// <summary>The part of the connection's queue that diffs can use.</summary>
    long DiffBytesMax { get; }

    /// <summary>The memory that the connection holds outside its queue, and that counts against the same limit.</summary>
    long RetainedBytes { get; }

    /// <summary>A counter that changes while the client reads a large write; null if the transport does not show that.</summary>
    long? WriteProgress { get; }

    void OnMessagesDropped(int count);

    void OnMessagesReplaced(int count);

    /// <summary>Called repeatedly, on a timer, while topic messages have waited many seconds for the client. Must not throw.</summary>
    void OnOldBacklog(TimeSpan age);

    /// <summary>Logs the failure and closes the connection.</summary>
    void OnSendFailed(Exception failure);

    /// <summary>Closes the connection without waiting for the client to read the reason.</summary>
    void Drop(Refusal reason);
}
