using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Enrichment;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Views;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// The feeds of this node (one subscription per topic, shared by all clients), and the services that they share. A feed runs for as long as
/// it is referenced. Thread-safe.
/// </summary>
internal sealed partial class TopicFeeds : IDisposable
{
    private readonly ILogger _logger;
    private readonly Lock _gate = new();
    private readonly IndexDefinition _index;
    private ViewEngine? _views;
    private bool _hasLoggedTooManyGroups;

    // Changed under the lock, and read by a gauge without it.
    private readonly ConcurrentDictionary<string, (TopicFeed Feed, Task Started)> _entries = new(StringComparer.Ordinal);

    public TopicFeeds(Tracker tracker, EnricherCalls enricher, PresenceHubOptions options, BytePool pool, ILogger<TopicFeeds> logger)
    {
        (Tracker, Enricher, Options, Pool, _logger) = (tracker, enricher, options, pool, logger);
        _index = new(options.SortBy, options.GroupBy, Collation.Find(options.SortCulture)!.Value);
        Metrics = new FeedMetrics(
            tracker.Self.Address,
            longestQueue: () => _entries.Select(entry => entry.Value.Feed.LongestQueue).DefaultIfEmpty().Max(),
            sortedKeys: () => tracker.Views.Source.SortIndexes.KeyCount + tracker.Views.Source.WordIndexes.KeyCount
        );
    }

    public Tracker Tracker { get; }

    public EnricherCalls Enricher { get; }

    public PresenceHubOptions Options { get; }

    /// <inheritdoc cref="SendBudget.Presence"/>
    public BytePool Pool { get; }

    public FeedMetrics Metrics { get; }

    /// <summary>Computes the views of clients from these feeds. It shares the tracker's sort indexes.</summary>
    public ViewEngine Views => LazyInitializer.EnsureInitialized(ref _views, CreateViewEngine);

    /// <summary>Applies the server's options to a client's query.</summary>
    /// <exception cref="PresenceException">The options do not allow the query.</exception>
    public ViewQuery Resolve(ViewQuery query) => query.Resolve(_index);

    /// <summary>Returns a reference to the topic's feed. Pass it to a <see cref="FeedSubscriber"/>, which releases it.</summary>
    /// <inheritdoc cref="TopicFeed.StartAsync" path="/exception"/>
    public async Task<TopicFeed> AcquireAsync(string topic)
    {
        (TopicFeed Feed, Task Started) entry;
        lock (_gate)
        {
            if (!_entries.TryGetValue(topic, out entry))
            {
                var feed = new TopicFeed(topic, this);
                _entries[topic] = entry = (feed, feed.StartAsync());
            }

            entry.Feed.References++;
        }

        try
        {
            await entry.Started.ConfigureAwait(false);
            return entry.Feed;
        }
        catch
        {
            Forget(entry.Feed);
            await ReleaseAsync(entry.Feed).ConfigureAwait(false);
            throw;
        }
    }

    public Task ReleaseAsync(TopicFeed feed)
    {
        lock (_gate)
        {
            if (--feed.References > 0)
                return Task.CompletedTask;

            Forget(feed);
        }

        return feed.StopAsync();
    }

    /// <summary>Logs the failure, and makes the topic's next subscriber start a new feed.</summary>
    public void OnFailed(TopicFeed feed, Exception failure)
    {
        Forget(feed);

        // The tracker logs its own failures.
        if (failure is PresenceException)
            return;

        Tracker.Metrics.BackgroundTaskFailed(nameof(TopicFeed));
        LogFeedFailed(failure, LogText.Escape(feed.Topic));
    }

    public void Dispose() => Metrics.Dispose();

    private ViewEngine CreateViewEngine() =>
        new(
            Tracker.Views.Source with
            {
                FollowAsync = FollowAsync,
                CountInterval = Options.CountInterval,
                PauseAfter = new BatchWindow(Options).ForSize,
                EnrichAsync = Enricher.FetchAsync,
                OnTooManyGroups = OnTooManyGroups,
            }
        );

    private async Task<IAsyncDisposable> FollowAsync(string topic, ITopicObserver views)
    {
        var subscriber = new ViewFeedSubscriber(await AcquireAsync(topic).ConfigureAwait(false), views);
        subscriber.Start();
        return subscriber;
    }

    private void OnTooManyGroups(string topic)
    {
        if (!Interlocked.Exchange(ref _hasLoggedTooManyGroups, true))
            LogTooManyGroups(LogText.Escape(topic), PageCounter.GroupsMax);
    }

    private void Forget(TopicFeed feed)
    {
        lock (_gate)
        {
            if (_entries.GetValueOrDefault(feed.Topic).Feed == feed)
                _entries.TryRemove(feed.Topic, out _);
        }
    }

    [LoggerMessage(3041, LogLevel.Error, "Failed to deliver the presence changes of topic '{Topic}'. Its clients were disconnected")]
    private partial void LogFeedFailed(Exception exception, string topic);

    [LoggerMessage(
        3260,
        LogLevel.Warning,
        "Pages of topic '{Topic}' count only its first {GroupsMax} groups. Set GroupBy to a field with fewer values"
    )]
    private partial void LogTooManyGroups(string topic, int groupsMax);
}
