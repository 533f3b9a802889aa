namespace PresenceTracker.SignalR.Sending;

/// <summary>What happens when a connection's <see cref="Outbox"/> has no room for a payload.</summary>
internal enum Overflow
{
    /// <summary>For presence: the payload is rejected, and its source later sends one diff for all that the client has missed.</summary>
    Collapse,

    /// <summary>For topic messages: the queued messages are dropped, and the client is notified of the gap.</summary>
    ReportGap,

    /// <summary>For the backplane, which must not skip a message: the source is ended, and closes the connection.</summary>
    Disconnect,
}

/// <summary>Produces payloads for one connection, and writes them in its wire format when the <see cref="Outbox"/> asks.</summary>
/// <param name="pool">The part of the node's memory that its waiting payloads count against.</param>
internal abstract class OutboxSource(Overflow overflow, BytePool pool)
{
    public Overflow Overflow => overflow;

    public BytePool Pool => pool;

    /// <summary>The number of its entries that are queued or being written. Set by the outbox.</summary>
    public int Pending { get; set; }

    /// <summary>Whether its payloads are discarded. Set by the outbox.</summary>
    public bool IsEnded { get; set; }

    /// <summary>Whether a gap notice for it is queued. Set by the outbox.</summary>
    public bool HasGap { get; set; }

    /// <summary>The entry that the outbox reuses for writes that bypass its queue.</summary>
    public OutboxEntry? DirectEntry { get; set; }

    /// <summary>Completes when the connection has room for more. The outbox makes one call at a time, over all its sources.</summary>
    /// <param name="payload">Valid only until the task completes.</param>
    public abstract ValueTask WriteAsync(SharedPayload payload);

    /// <summary>
    /// Requests the memory for writing a payload that <see cref="SharedPayload.IsLarge"/>. Called under the outbox's lock. The outbox waits
    /// until the reservation is granted, and disposes it after the write.
    /// </summary>
    /// <returns>Null if the write makes no copy.</returns>
    public abstract CopyLimiter.Reservation? ReserveWriteBuffer(SharedPayload payload);

    /// <summary>Writes the notice for <see cref="Overflow.ReportGap"/>.</summary>
    public virtual ValueTask ReportGapAsync() => default;
}
