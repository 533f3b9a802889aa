namespace PresenceTracker.SignalR.Hubs.Clients;

/// <summary>Waits until a connection has been sent every topic message that was published before, on any node.</summary>
internal sealed class MessageFlush(Outbox outbox) : OutboxSource(Overflow.ReportGap, outbox.Budget.Messages)
{
    private static readonly Refusal Unconfirmed = new(
        PresenceErrorCode.Unavailable,
        "Failed to flush the messages, because another node did not respond in time."
    );

    public async Task RunAsync(Tracker tracker)
    {
        var isConfirmed = await tracker.TryFlushMessagesAsync().ConfigureAwait(false);

        // Wait for an empty entry to reach the head of the queue. Twice, because an overflow queues its gap notices behind the first.
        for (var pass = 0; pass < 2 && outbox.AddPlaceholder(this) is { } marker; pass++)
        {
            await marker.Reached!.Task.ConfigureAwait(false);
            outbox.Fill(marker, payload: null);
        }

        // The client closes the connection after an error too, so the messages of the other nodes go first.
        if (!isConfirmed)
            throw Unconfirmed.ToException();
    }

    public override ValueTask WriteAsync(SharedPayload payload) => default;

    public override CopyLimiter.Reservation? ReserveWriteBuffer(SharedPayload payload) => null;
}
