namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Queues the states and diffs of one subscription in the connection's <see cref="Outbox"/>, which calls <see cref="WriteAsync"/> for each
/// in turn. Diffs that do not fit in the queue are merged into a later one (<see cref="Overflow.Collapse"/>). Thread-safe.
/// </summary>
/// <param name="metrics">Counts the payloads that were sent; null if they are not states and diffs.</param>
internal sealed class PresenceSource(IFeedClient client, Outbox outbox, FeedMetrics? metrics = null)
    : OutboxSource(Overflow.Collapse, outbox.Budget.Presence)
{
    public Outbox Outbox => outbox;

    public Task SendAsync(FeedMessage message) => outbox.SendAsync(this, message);

    public Task EndAsync() => outbox.EndAsync(this);

    public void Abort() => client.Abort();

    public override ValueTask WriteAsync(SharedPayload payload)
    {
        var message = (FeedMessage)payload;
        metrics?.Sent(message);
        return client.SendAsync(message);
    }

    public override CopyLimiter.Reservation? ReserveWriteBuffer(SharedPayload payload) => client.ReserveWriteBuffer((FeedMessage)payload);
}
