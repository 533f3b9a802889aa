namespace PresenceTracker.SignalR.Feeds;

/// <summary>Writes presence in the wire format of an endpoint.</summary>
internal interface IFeedClient
{
    /// <summary>Completes when the connection has room for more. Only the connection's outbox calls it.</summary>
    ValueTask SendAsync(FeedMessage message);

    /// <inheritdoc cref="OutboxSource.ReserveCopy"/>
    CopyLimiter.Reservation? ReserveCopy(FeedMessage message) => null;

    /// <summary>Closes the connection because one of its feeds has failed. The client reconnects.</summary>
    void Abort();
}
