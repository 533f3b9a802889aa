namespace PresenceTracker.SignalR.Hubs.Clients;

/// <summary>
/// Waits until a connection has been sent every topic message that was published before, on any node. A client needs that to move to
/// another node. This class is a source of the outbox (the connection's send queue) only to queue markers there, and writes nothing.
/// </summary>
internal sealed class MessageFlush(Outbox outbox) : OutboxSource(Overflow.ReportGap, outbox.Budget.Messages)
{
    private static readonly Refusal Unconfirmed = new(
        PresenceErrorCode.Unavailable,
        "Failed to flush the messages, because another node did not respond in time."
    );

    public async Task RunAsync(Tracker tracker)
    {
        var isConfirmed = await tracker.TryFlushMessagesAsync().ConfigureAwait(false);

        // Wait until a marker heads the queue. Twice, because an overflow queues its notices of dropped messages behind the first marker.
        for (var pass = 0; pass < 2 && outbox.AddPlaceholder(this) is { } marker; pass++)
        {
            await marker.Reached!.Task.ConfigureAwait(false);
            outbox.Fill(marker, payload: null);
        }

        // Fail only now: the client closes this connection after an error too, and must first get the messages that did arrive.
        if (!isConfirmed)
            throw Unconfirmed.ToException();
    }

    public override ValueTask WriteAsync(SharedPayload payload) => default;

    public override CopyLimiter.Reservation? ReserveWriteBuffer(SharedPayload payload) => null;
}
