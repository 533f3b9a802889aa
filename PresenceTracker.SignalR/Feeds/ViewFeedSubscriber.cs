using PresenceTracker.Views;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Passes each new state of a topic to its views: the clients' live queries for selected keys, a page or a count. One subscriber serves all
/// of them.
/// </summary>
internal sealed class ViewFeedSubscriber(TopicFeed feed, ViewGroup views) : FeedSubscriber(feed), IAsyncDisposable
{
    public override void OnSnapshot(FeedSnapshot snapshot) => views.OnState(snapshot.View);

    public override void OnBatch(FeedBatch batch) => views.OnState(batch.After);

    public override void OnFeedFailed() => views.OnFailed(Refusal.NotReady.ToException());

    public ValueTask DisposeAsync() => new(EndAsync());

    protected override Task StopAsync() => Task.CompletedTask;
}
