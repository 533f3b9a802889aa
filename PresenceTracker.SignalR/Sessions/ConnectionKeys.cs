using System.Collections.Immutable;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>A connection's friends list.</summary>
/// <param name="Keys">All requested keys, including the rejected ones.</param>
/// <param name="Rejected">The keys that appear offline; null if the list is authorized only as a whole.</param>
internal sealed record WatchedKeys(string[] Keys, ImmutableDictionary<string, Refusal>? Rejected = null)
{
    public static WatchedKeys None { get; } = new([]);
}

/// <summary>Sends one connection the changes of the keys that it watches. Not thread-safe.</summary>
internal sealed class ConnectionKeys(Tracker tracker, IFeedClient client, ClientSession session) : IAsyncDisposable
{
    private volatile WatchedKeys _watched = WatchedKeys.None;
    private KeyFeed? _feed;

    /// <summary>Can be read from any thread.</summary>
    public WatchedKeys Watched => _watched;

    /// <summary>Replaces the list. Does not wait until the node is ready, because the connection's other calls wait for this one.</summary>
    /// <param name="reportsRejected">Whether to send the client the rejected keys before the new state.</param>
    public async Task WatchAsync(WatchedKeys watched, bool reportsRejected = false)
    {
        foreach (var key in watched.Keys)
            tracker.Settings.CheckKey(key);

        var allowed = watched.Rejected is { IsEmpty: false } rejected ? [.. watched.Keys.Except(rejected.Keys)] : watched.Keys;
        var feed =
            allowed.Length == 0
                ? null
                : new KeyFeed(tracker, allowed, new PresenceSource(client, session.Outbox), await session.LoadHiddenKeysAsync());
        if (feed is not null && tracker.Ready.IsCompleted)
            await feed.SubscribeAsync();

        var before = _feed;
        (_feed, _watched) = (feed, watched);
        await (before?.DisposeAsync() ?? ValueTask.CompletedTask);
        if (reportsRejected)
        {
            var source = new PresenceSource(client, session.Outbox);
            await source.SendAsync(FeedMessage.KeysRejected(watched.Rejected!));
            if (feed is null)
                await source.SendAsync(FeedMessage.KeysState([]));
        }

        feed?.Start();
    }

    /// <summary>Stops watching. Nothing is sent after the task has completed.</summary>
    public ValueTask DisposeAsync() => _feed?.DisposeAsync() ?? ValueTask.CompletedTask;
}
