namespace PresenceTracker.SignalR.Sending;

/// <summary>
/// One write in a connection's send queue, the <see cref="Outbox"/>. It waits in a lane with the writes of the same kind. Guarded by the
/// outbox's lock.
/// </summary>
internal sealed class OutboxEntry(OutboxSource source)
{
    public OutboxSource Source => source;

    /// <summary>The timestamp at which it entered its lane.</summary>
    public long QueuedAt { get; set; }

    /// <summary>
    /// Null for a notice that messages were dropped, for a placeholder whose payload is created later, and once the payload's memory has
    /// been released.
    /// </summary>
    public SharedPayload? Payload { get; set; }

    /// <summary>Whether the payload counts against the connection's limit. It always counts against the node's.</summary>
    public bool IsCounted { get; init; }

    /// <summary>The memory for the connection's copy of a large payload. Requested when the entry is next in its lane.</summary>
    public CopyLimiter.Reservation? Copy { get; set; }

    /// <summary>Set only for a placeholder. Completes when it is next in its lane, or has been discarded.</summary>
    public TaskCompletionSource? Reached { get; init; }

    /// <summary>Completes when the entry has been written or discarded. Null if nothing waits for that.</summary>
    public TaskCompletionSource? Finished { get; set; }
}
