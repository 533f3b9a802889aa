using PresenceTracker.Messages;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// One client's subscription to the messages of one topic. The feed (the node's shared subscription) offers it each message, the outbox
/// (the connection's send queue) queues it, and the sink writes it. A gap means that messages may have been lost. Thread-safe.
/// </summary>
internal sealed class MessageListener(
    MessageFeeds feeds,
    MessageFeeds.Feed feed,
    Outbox outbox,
    HiddenKeysSource hiddenKeys,
    IMessageSink sink
) : OutboxSource(Overflow.ReportGap, outbox.Budget.Messages), ITopicFollower
{
    private bool _isReleased;

    /// <summary>Completes when every node sends the topic's messages here. Fails if the topic is invalid or the node has stopped.</summary>
    public Task Ready => feed.Subscription;

    /// <summary>A message that the client is publishing and does not want back.</summary>
    public TopicMessage? Skipped { get; set; }

    public void Start()
    {
        // Add first and check afterwards, because EndAsync may run at the same time.
        feed.Listeners.Add(this);
        if (Volatile.Read(ref _isReleased))
            feed.Listeners.Remove(this);
    }

    /// <summary>Whether that user must appear offline to this client.</summary>
    public bool Hides(string sender) => hiddenKeys.Current.Contains(sender);

    public void Offer(SharedMessage message)
    {
        if (message.Message != Skipped)
            outbox.TrySend(this, message);
    }

    public void ReportPossibleGap()
    {
        if (sink.WantsNotices)
            outbox.ReportGap(this);
    }

    /// <summary>Discards what is queued. The task completes when no write for this listener is in progress any more.</summary>
    public Task EndAsync()
    {
        if (!Interlocked.Exchange(ref _isReleased, true))
        {
            feed.Listeners.Remove(this);
            feeds.Release(feed);
        }

        return outbox.EndAsync(this);
    }

    public override ValueTask WriteAsync(SharedPayload payload) => sink.SendAsync((SharedMessage)payload);

    public override ValueTask ReportGapAsync() => sink.ReportGapAsync(feed.Topic);

    public override CopyLimiter.Reservation? ReserveWriteBuffer(SharedPayload payload) => sink.ReserveWriteBuffer((SharedMessage)payload);
}

/// <summary>Writes a topic's messages in the wire format of an endpoint. A connection's outbox makes one call at a time.</summary>
internal interface IMessageSink
{
    /// <summary>Whether the client accepts gap notices. If not, a report ends its subscription, so a possible gap is ignored.</summary>
    bool WantsNotices => false;

    /// <summary>Completes when the connection has room for more.</summary>
    ValueTask SendAsync(SharedMessage message);

    /// <summary>For endpoints that copy a large message into a buffer of each connection: requests the memory for that copy.</summary>
    CopyLimiter.Reservation? ReserveWriteBuffer(SharedMessage message) => null;

    /// <summary>Reports that messages were dropped at this point, or ends the subscription if the protocol cannot say so.</summary>
    ValueTask ReportGapAsync(string topic);
}
