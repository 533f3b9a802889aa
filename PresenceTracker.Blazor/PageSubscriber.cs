using System.Threading.Channels;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.Blazor;

/// <summary>Hands the latest state of a topic to a component, which skips the states that it had no time to render.</summary>
internal sealed class PageSubscriber(TopicFeed feed) : FeedSubscriber(feed), IAsyncDisposable
{
    private readonly Channel<TopicView> _latest = Channel.CreateBounded<TopicView>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest }
    );

    /// <summary>Completes when the feed (this node's shared subscription to the topic) fails.</summary>
    public ChannelReader<TopicView> States => _latest.Reader;

    // The component limits its own rate of rendering.
    public override bool IsBatched => false;

    public override void OnSnapshot(FeedSnapshot snapshot) => _latest.Writer.TryWrite(snapshot.View);

    public override void OnBatch(FeedBatch batch) => _latest.Writer.TryWrite(batch.After);

    public override void OnFeedFailed() => _latest.Writer.TryComplete();

    public ValueTask DisposeAsync() => new(EndAsync());

    protected override Task StopAsync() => Task.CompletedTask;
}
