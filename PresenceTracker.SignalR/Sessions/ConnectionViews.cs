using System.Collections.Concurrent;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// The open views (live queries for keys, a page or counts) of one client, with their limits and access checks. Thread-safe, except that
/// <see cref="WatchAsync"/> must not overlap the client's other calls.
/// </summary>
internal sealed class ConnectionViews(ClientSession session, TopicFeeds feeds, IViewClient client)
{
    private const int IdLengthMax = 64;

    // Guards every change of the views. It is never held while the authorizer runs.
    private readonly CallLock _changes = new();
    private readonly ConcurrentDictionary<string, OpenView> _views = new(concurrencyLevel: 1, capacity: 3, StringComparer.Ordinal);
    private int _rechecks;

    // The counted topics that the client is banned from. Guarded by _changes; null while there are none.
    private HashSet<string>? _bannedTopics;

    /// <summary>Opens a view, or replaces its query.</summary>
    /// <exception cref="PresenceException">The query was rejected. The previous view stays in place.</exception>
    public async Task WatchAsync(string id, ViewQuery query, CancellationToken cancellationToken)
    {
        CheckId(id);
        ArgumentNullException.ThrowIfNull(query);
        query.CheckNames(feeds.Tracker.Settings);
        var others = _views.Where(view => view.Key != id).Select(view => view.Value.Requested);
        var banned = Array.FindAll(query.Topics, IsBanned);
        var allowed = await session.CheckViewAsync(query, [.. others], cancellationToken);
        var hidden = await session.LoadHiddenKeysAsync();

        // Connect before the previous view ends, so that scrolling keeps the topic's feed and sort index.
        var sender = new ViewSender(id, feeds.Resolve(allowed), hidden, feeds, client, session.Outbox);
        await sender.ConnectAsync(cancellationToken);
        try
        {
            await ChangeAsync(async () =>
            {
                await EndAsync(id);
                _views[id] = new OpenView(query, sender);
                session.AddViewBytes(query.Bytes);
                feeds.Metrics.ViewOpened();
                sender.Start();
                RecheckWhenUnbanned(banned);
            });
        }
        catch
        {
            sender.Close();
            throw;
        }
    }

    /// <summary>Does nothing if there is no such view.</summary>
    public Task UnwatchAsync(string id) => ChangeAsync(() => EndAsync(id));

    /// <summary>Ends all views, and rejects later calls.</summary>
    public Task CloseAsync() => _changes.EndAsync(() => Task.WhenAll(_views.Keys.Select(EndAsync)));

    /// <summary>Lists the rights that each view needs, so that the session can recheck and revoke them.</summary>
    public IEnumerable<Grant> Grants()
    {
        foreach (var (id, view) in _views)
        {
            yield return new Grant(reason => RevokeAsync(id, view, reason))
            {
                Topic = view.Requested.Topic,
                RecheckAsync = view.Requested.Kind == ViewKind.Counts ? timeout => RecheckTopicsAsync(view, timeout) : null,
            };

            // A ban is enforced without the authorizer, by revoking the grants of its topic. Here that removes only the banned topics.
            if (Array.Find(view.Requested.Topics, IsBanned) is { } banned)
                yield return new Grant(_ => SetTopicsAsync(view, shown => shown)) { Topic = banned };
        }
    }

    private static void CheckId(string id)
    {
        ArgumentNullException.ThrowIfNull(id);
        if (id.Length is 0 or > IdLengthMax)
            throw new LimitExceededException("view id", $"{id.Length} characters", $"1 to {IdLengthMax} characters", "the parameter id");
    }

    private bool IsBanned(string topic) => session.IsBannedFrom(topic, key: null);

    private Task EndAsync(string id)
    {
        ArgumentNullException.ThrowIfNull(id);
        if (!_views.TryRemove(id, out var view))
            return Task.CompletedTask;

        session.AddViewBytes(-view.Requested.Bytes);
        feeds.Metrics.ViewClosed();
        return view.Sender.EndAsync();
    }

    private Task RevokeAsync(string id, OpenView view, Refusal reason) =>
        ChangeAsync(async () =>
        {
            // A query that has replaced this one gets its own check.
            if (_views.GetValueOrDefault(id) != view)
                return;

            await EndAsync(id);
            await client.ReportViewClosedAsync(id, reason);
        });

    private async Task RecheckTopicsAsync(OpenView view, CancellationToken cancellationToken)
    {
        var recheck = Interlocked.Increment(ref _rechecks);
        var allowed = await session.FindListableAsync(view.Requested.Topics, cancellationToken);

        // A topic that is allowed again must not be counted with outdated hidden keys.
        await session.LoadHiddenKeysAsync();
        var applied = SetTopicsAsync(view, shown =>
        {
            // Checks can finish out of order, and an outdated one changes nothing.
            view.AppliedRecheck = Math.Max(view.AppliedRecheck, recheck);
            return view.AppliedRecheck == recheck ? allowed : shown;
        });
        await applied.WaitAsync(cancellationToken);
    }

    /// <param name="select">Maps the topics that a counts view shows to those that it should show. Banned topics are then removed.</param>
    private Task SetTopicsAsync(OpenView view, Func<string[], string[]> select) =>
        ChangeAsync(() =>
        {
            var banned = Array.FindAll(view.Requested.Topics, IsBanned);
            view.Sender.SetCountedTopics([.. select(view.Sender.CountedTopics).Except(banned)]);
            RecheckWhenUnbanned(banned);
            return Task.CompletedTask;
        });

    private void RecheckWhenUnbanned(string[] topics)
    {
        if (_bannedTopics is not null)
        {
            _bannedTopics.UnionWith(topics);
        }
        else if (topics.Length > 0)
        {
            _bannedTopics = [.. topics];
            feeds.Tracker.Background.Observe(nameof(ConnectionViews), PollBansAsync());
        }
    }

    // No event reports that a ban has expired or was lifted. When the connection closes, ChangeAsync throws and ends the loop.
    private async Task PollBansAsync()
    {
        var (hasBans, hasBanEnded) = (true, false);
        while (hasBans)
        {
            await Task.Delay(feeds.Options.CountInterval, feeds.Time);
            await ChangeAsync(() =>
            {
                hasBanEnded = _bannedTopics!.RemoveWhere(topic => !IsBanned(topic)) > 0;
                hasBans = _bannedTopics.Count > 0;
                if (!hasBans)
                    _bannedTopics = null;
                return Task.CompletedTask;
            });
            if (hasBanEnded)
                await session.ReauthorizeAsync();
        }
    }

    private Task ChangeAsync(Func<Task> change) =>
        _changes.RunAsync(async () =>
        {
            await change();
            return true;
        });

    /// <param name="Requested">The client's query, including the topics that it may not count at present.</param>
    private sealed record OpenView(ViewQuery Requested, ViewSender Sender)
    {
        public int AppliedRecheck { get; set; }
    }
}
