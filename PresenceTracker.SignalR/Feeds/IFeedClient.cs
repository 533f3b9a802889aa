namespace PresenceTracker.SignalR.Feeds;

/// <summary>Writes presence in the wire format of an endpoint.</summary>
internal interface IFeedClient
{
    /// <summary>Completes when the connection has room for more. Only the connection's send queue calls it.</summary>
    ValueTask SendAsync(FeedMessage message);

    /// <summary>For endpoints that copy a large message into a buffer of each connection: requests the memory for that copy.</summary>
    CopyLimiter.Reservation? ReserveWriteBuffer(FeedMessage message) => null;

    /// <summary>Closes the connection because one of its subscriptions has failed. The client reconnects.</summary>
    void Abort();
}
