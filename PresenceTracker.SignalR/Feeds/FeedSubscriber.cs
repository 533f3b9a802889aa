namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Turns a topic's feed (this node's shared subscription to the topic) into what one client displays: a list, the application's events or a
/// rendered page. It receives a snapshot and then every batch. The feed serves all subscribers from one loop, so they must not block or
/// call application code.
/// </summary>
/// <param name="feed">From <see cref="TopicFeeds.AcquireAsync"/>. <see cref="EndAsync"/> releases it.</param>
internal abstract class FeedSubscriber(TopicFeed feed) : ITopicFollower
{
    private bool _isEnded;

    public bool IsEnded => Volatile.Read(ref _isEnded);

    /// <summary>Whether it sends encoded presences, for which the feed fetches extra fields from <c>IPresenceEnricher</c>.</summary>
    public virtual bool NeedsPayloads => false;

    /// <summary>Whether changes are collected into batches, to save network writes. One such subscriber enables it for the topic.</summary>
    public virtual bool IsBatched => true;

    /// <summary>The number of diffs or batches that wait for its client.</summary>
    public virtual int Queued => 0;

    protected TopicFeed Feed => feed;

    /// <summary>Requests a snapshot that contains everything that is listed now.</summary>
    public void Start()
    {
        if (!IsEnded)
            feed.Add(this);
    }

    public Task EndAsync() => Interlocked.Exchange(ref _isEnded, true) ? StopAsync() : Task.WhenAll(StopAsync(), feed.RemoveAsync(this));

    public abstract void OnSnapshot(FeedSnapshot snapshot);

    /// <param name="batch">Can end at a version that the snapshot already contained.</param>
    public abstract void OnBatch(FeedBatch batch);

    /// <summary>Called when the feed can deliver no more changes. The subscriber must still be ended.</summary>
    public abstract void OnFeedFailed();

    /// <summary>Nothing is sent after the task has completed. Can be called repeatedly.</summary>
    protected abstract Task StopAsync();
}
