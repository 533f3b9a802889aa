using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Enrichment;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Subscriptions;
using PresenceTracker.Views;
using PresenceTracker.Views.Search;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// The feeds of this node (one subscription per topic, shared by all clients), and the services that they share. A feed runs for as long as
/// it is referenced. Thread-safe.
/// </summary>
internal sealed partial class TopicFeeds : IDisposable
{
    private readonly ILogger _logger;
    private readonly SharedByKey<string, TopicFeed> _feeds = new(feed => feed.HasFailed);
    private readonly IndexDefinition _index;
    private bool _hasLoggedTooManyGroups;

    public TopicFeeds(Tracker tracker, EnricherCalls enricher, PresenceHubOptions options, BytePool pool, ILogger<TopicFeeds> logger)
    {
        (Tracker, Enricher, Options, Pool, _logger) = (tracker, enricher, options, pool, logger);
        Window = new BatchWindow(options, tracker.Load, tracker.SystemClock);
        _index = new(options.SortBy, options.GroupBy, Collation.Find(options.SortCulture)!.Value);
        Metrics = new FeedMetrics(
            tracker.Self.Address,
            longestQueue: () => _feeds.All.Select(feed => feed.LongestQueue).DefaultIfEmpty().Max(),
            sortedKeys: () => tracker.Views.Source.SortIndexes.KeyCount + tracker.Views.Source.WordIndexes.KeyCount
        );
        Views = new ViewEngine(
            tracker.Views.Source with
            {
                FollowAsync = FollowAsync,
                CountInterval = options.CountInterval,
                PauseAfter = Window.ForSize,
                EnrichAsync = enricher.FetchAsync,
                OnTooManyGroups = OnTooManyGroups,
            }
        );
    }

    public Tracker Tracker { get; }

    public EnricherCalls Enricher { get; }

    public PresenceHubOptions Options { get; }

    /// <inheritdoc cref="SendBudget.Presence"/>
    public BytePool Pool { get; }

    public BatchWindow Window { get; }

    public FeedMetrics Metrics { get; }

    /// <summary>Computes the views of clients from these feeds. It shares the tracker's sort indexes.</summary>
    public ViewEngine Views { get; }

    /// <summary>Applies the server's options to a client's query.</summary>
    /// <exception cref="PresenceException">The options do not allow the query.</exception>
    public ViewQuery Resolve(ViewQuery query) => query.Resolve(_index);

    /// <summary>Returns a reference to the topic's feed. Pass it to a <see cref="FeedSubscriber"/>, which releases it.</summary>
    /// <exception cref="PresenceException">The topic is invalid, its shard is down, or the node has stopped.</exception>
    public async Task<TopicFeed> AcquireAsync(string topic)
    {
        var feed = _feeds.Acquire(topic, () => TopicFeed.Start(topic, this));
        try
        {
            await feed.Subscribed.ConfigureAwait(false);
            return feed;
        }
        catch
        {
            await ReleaseAsync(feed).ConfigureAwait(false);
            throw;
        }
    }

    public Task ReleaseAsync(TopicFeed feed) => _feeds.Release(feed.Topic, feed) ? feed.StopAsync() : Task.CompletedTask;

    public void ReportFailure(string topic, Exception failure)
    {
        // The tracker logs its own failures.
        if (failure is PresenceException)
            return;

        Tracker.Metrics.BackgroundTaskFailed(nameof(TopicFeed));
        LogFeedFailed(failure, LogText.Escape(topic));
    }

    public void Dispose() => Metrics.Dispose();

    private async Task<IAsyncDisposable> FollowAsync(string topic, ViewGroup views)
    {
        var feed = await AcquireAsync(topic).ConfigureAwait(false);
        var subscriber = new StateSubscriber(feed, views.OnState, () => views.OnFailed(Refusal.NotReady.ToException()), isBatched: true);
        subscriber.Start();
        return subscriber;
    }

    private void OnTooManyGroups(string topic)
    {
        if (!Interlocked.Exchange(ref _hasLoggedTooManyGroups, true))
            LogTooManyGroups(LogText.Escape(topic), PageCounter.GroupsMax);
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
