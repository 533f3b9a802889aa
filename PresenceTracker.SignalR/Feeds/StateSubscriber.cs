namespace PresenceTracker.SignalR.Feeds;

/// <summary>Passes on each new state of a topic, for readers that need no diffs: the topic's live queries, or a Blazor component.</summary>
/// <param name="onState">Must not block, because the feed (this node's shared subscription to the topic) has one loop.</param>
/// <param name="isBatched">False if the reader limits its own rate.</param>
internal sealed class StateSubscriber(TopicFeed feed, Action<TopicView> onState, Action onFailed, bool isBatched)
    : FeedSubscriber(feed),
        IAsyncDisposable
{
    public override bool IsBatched => isBatched;

    public override void OnSnapshot(FeedSnapshot snapshot) => onState(snapshot.View);

    public override void OnBatch(FeedBatch batch) => onState(batch.After);

    public override void OnFeedFailed() => onFailed();

    public ValueTask DisposeAsync() => new(EndAsync());

    protected override Task StopAsync() => Task.CompletedTask;
}
