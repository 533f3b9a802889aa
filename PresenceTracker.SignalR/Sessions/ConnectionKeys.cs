using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>The keys that one connection watches. Not thread-safe.</summary>
internal sealed class ConnectionKeys(Tracker tracker, IFeedClient client, Outbox outbox) : IAsyncDisposable
{
    private volatile KeyFeed? _feed;

    /// <summary>Can be read from any thread.</summary>
    public IReadOnlyCollection<string> Watched => _feed?.Keys ?? [];

    /// <summary>
    /// Watches these keys and no others. Does not wait for a node that is not ready, for other calls of the connection wait for this one.
    /// </summary>
    public async Task WatchAsync(IReadOnlyCollection<string> keys)
    {
        foreach (var key in keys)
            tracker.Settings.CheckKey(key);

        var feed = keys.Count == 0 ? null : new KeyFeed(tracker, keys, new PresenceSource(client, outbox));
        if (feed is not null && tracker.Ready.IsCompleted)
            await feed.SubscribeAsync();

        var before = _feed;
        _feed = null;
        await (before?.DisposeAsync() ?? ValueTask.CompletedTask);
        feed?.Start();
        _feed = feed;
    }

    /// <summary>Nothing is sent any more when this has completed.</summary>
    public ValueTask DisposeAsync() => _feed?.DisposeAsync() ?? ValueTask.CompletedTask;
}
