using System.Collections.Frozen;
using System.Threading.Channels;
using PresenceTracker.Load;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// This node's only subscription to a topic on behalf of clients. One loop gives each new <see cref="FeedSubscriber"/> a snapshot. Another
/// delivers the changes in batches, about one per window or tick of <see cref="BatchWindow"/>, which counts only the subscribers that
/// accept a delay (<c>IsBatched</c>). The first change after a quiet period is delivered immediately. If a subscriber sends encoded
/// presences (<c>NeedsPayloads</c>), the feed first calls the enricher: application code that adds fields to keys. Thread-safe.
/// </summary>
internal sealed class TopicFeed(string topic, TopicFeeds feeds)
{
    // Encoding a state costs about a tenth of sending one diff to all subscribers, so snapshots may be ten times as frequent as batches.
    private const int SnapshotsPerWindow = 10;

    // Writing to one subscriber takes about ten microseconds. From this many on, the writes run in parallel.
    private const int ParallelSubscribersMin = 100;

    private readonly MemberSet<FeedSubscriber> _subscribers = new();
    private readonly Channel<FeedSubscriber> _joining = Channel.CreateUnbounded<FeedSubscriber>(new() { SingleReader = true });
    private readonly CancellationTokenSource _end = new();

    // The two loops deliver one at a time, so that no batch reaches a new subscriber before its snapshot.
    private readonly SemaphoreSlim _deliveryLock = new(1, 1);

    // Snapshots given to new subscribers that are newer than View. A batch needs them to omit the changes that those subscribers have.
    private readonly List<TopicView> _snapshotsAhead = [];
    private WeakReference<FeedMessage>? _largeState;
    private Subscription? _subscription;
    private volatile TopicView? _view;
    private volatile TopicView? _viewBeforeBatch;
    private volatile bool _hasLoopFailed;
    private int _batchedSubscribers;
    private Task _running = Task.CompletedTask;

    public string Topic => topic;

    /// <summary>The topic after the latest batch.</summary>
    public TopicView View => _view!;

    public Task Subscribed { get; private set; } = Task.CompletedTask;

    public bool HasFailed => _hasLoopFailed || Subscribed.IsFaulted;

    public FeedMetrics Metrics => feeds.Metrics;

    /// <summary>The number of diffs that wait for the slowest client.</summary>
    public int LongestQueue => _subscribers.All.Select(subscriber => subscriber.Queued).DefaultIfEmpty().Max();

    private TimeProvider Clock => feeds.Tracker.SystemClock;

    public static TopicFeed Start(string topic, TopicFeeds feeds)
    {
        var feed = new TopicFeed(topic, feeds);
        feed.Subscribed = feed.SubscribeAsync();
        return feed;
    }

    /// <summary>Returns <see cref="View"/>, or the view before it if the latest batch has not reached a subscriber yet.</summary>
    /// <param name="version">Of a subscriber that receives every batch. The caller must keep the next batch from reaching it.</param>
    public TopicView ViewAt(ulong version) => View is var view && view.Version == version ? view : _viewBeforeBatch ?? view;

    public void Add(FeedSubscriber subscriber)
    {
        if (!_joining.Writer.TryWrite(subscriber))
            subscriber.OnFeedFailed();
    }

    /// <summary>Removes a subscriber, and releases its reference to the feed.</summary>
    public Task RemoveAsync(FeedSubscriber subscriber)
    {
        Remove(subscriber);
        return feeds.ReleaseAsync(this);
    }

    public ValueTask<IReadOnlyDictionary<string, Meta>> EnrichAsync(IEnumerable<string> keys) => feeds.Enricher.FetchAsync(topic, keys);

    /// <summary>Called when the last reference has been released.</summary>
    public async Task StopAsync()
    {
        if (_subscription is not null)
        {
            await _end.CancelAsync().ConfigureAwait(false);
            await _subscription.DisposeAsync().ConfigureAwait(false);
            await _running.ConfigureAwait(false);
        }

        _deliveryLock.Dispose();
        _end.Dispose();
    }

    private static void ForEach(FeedSubscriber[] subscribers, Action<FeedSubscriber> action)
    {
        if (subscribers.Length >= ParallelSubscribersMin)
            Parallel.ForEach(subscribers, action);
        else
            Array.ForEach(subscribers, action);
    }

    private async Task SubscribeAsync()
    {
        _subscription = await feeds.Tracker.SubscribeAsync(topic).ConfigureAwait(false);
        _view = _subscription.TakeSnapshot();

        // A join and a leave can cancel out to an empty diff. A subscriber whose snapshot was taken between them still needs the leave.
        _subscription.IncludesEmptyDiffs = true;

        // Suppress the execution context, so that the enricher does not run as the first subscriber.
        using (ExecutionContext.SuppressFlow())
            _running = Task.WhenAll(Task.Run(() => RunAsync(DeliverBatchesAsync)), Task.Run(() => RunAsync(DeliverSnapshotsAsync)));
    }

    private void Remove(FeedSubscriber subscriber)
    {
        if (_subscribers.Remove(subscriber) && subscriber.IsBatched)
            Interlocked.Decrement(ref _batchedSubscribers);
    }

    private async Task RunAsync(Func<Task> loop)
    {
        try
        {
            // Until the node is ready, its list is incomplete, and clients would report leaves that never happened.
            await feeds.Tracker.Ready.WaitAsync(_end.Token).ConfigureAwait(false);
            await loop().ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_end.IsCancellationRequested)
        {
            // The last subscriber has ended.
        }
        catch (Exception failure)
        {
            _hasLoopFailed = true;
            feeds.ReportFailure(topic, failure);

            // The other loop may be failing too, or adding a subscriber.
            await _deliveryLock.WaitAsync().ConfigureAwait(false);
            _joining.Writer.TryComplete();
            FeedSubscriber[] all = [.. TakeJoining(), .. _subscribers.All];
            _deliveryLock.Release();
            Array.ForEach(all, subscriber => subscriber.OnFeedFailed());
        }
    }

    private async Task DeliverBatchesAsync()
    {
        // Not disposed: it has nothing to release, and cannot be disposed while it waits.
        var reader = _subscription!.ReadAllAsync().GetAsyncEnumerator(_end.Token);
        var pending = new PendingDiffs(reader, feeds.Tracker.Settings.SubscriberQueue);
        long? sentAt = null;
        var lastChanges = 0;
        while (await pending.Next.ConfigureAwait(false))
        {
            var isQuiet = sentAt is not { } last || feeds.Window.IsQuiet(Clock.GetElapsedTime(last), lastChanges);
            await WaitUntilDueAsync(pending, sentAt, isQuiet).ConfigureAwait(false);
            if (ChooseWriteQueue(isQuiet) is { } queue)
                await queue.YieldAsync().ConfigureAwait(false);

            sentAt = Clock.GetTimestamp();
            await _deliveryLock.WaitAsync(_end.Token).ConfigureAwait(false);
            try
            {
                var diffs = pending.TakeBatch();
                lastChanges = diffs.Sum(static diff => diff.Events.Length);
                await DeliverBatchAsync(diffs).ConfigureAwait(false);
            }
            finally
            {
                _deliveryLock.Release();
            }
        }
    }

    /// <summary>Waits for the shared tick of a busy node, or else for the end of the window that began with the previous batch.</summary>
    private Task WaitUntilDueAsync(PendingDiffs pending, long? sentAt, bool isQuiet)
    {
        var window = feeds.Window.ForSize(_batchedSubscribers);
        if (feeds.Window.NextTick(_batchedSubscribers, isQuiet) is { } tick)
            return tick;

        var earliestEnd = DelayAsync(sentAt, 0.8 * window);
        return earliestEnd.IsCompleted ? Task.CompletedTask : FinishWindowAsync(earliestEnd, pending, sentAt, window);
    }

    private async Task FinishWindowAsync(Task earliestEnd, PendingDiffs pending, long? sentAt, TimeSpan window)
    {
        await earliestEnd.ConfigureAwait(false);
        pending.ReadAvailable();

        // A change in the last fifth of the window flushes the batch early, or it would wait for almost the whole next window.
        await Task.WhenAny(pending.Next, DelayAsync(sentAt, window)).ConfigureAwait(false);
    }

    /// <summary>A tick or a node's failure affects all topics at once, and each write holds a buffer until it is sent.</summary>
    /// <returns>The queue in which this topic waits behind the others, or null if it can write at once.</returns>
    private LowPriorityQueue? ChooseWriteQueue(bool isQuiet)
    {
        // Waiting on a full heap is overload protection, so it reads Protection, which stays idle if the application has turned that off.
        var protection = feeds.Tracker.Protection;
        if (protection.Latest.Heap != HeapState.HasRoom)
            return protection.LowPriority;

        // Waiting behind other writers is part of batching, which that option does not affect, so it reads the real load.
        return feeds.Window.QueuesWrites(isQuiet) ? feeds.Tracker.Load.Writers : null;
    }

    private async Task DeliverBatchAsync(List<TopicDiff> diffs)
    {
        CountRemoteUpdates(diffs);
        var batch = new FeedBatch(View, diffs, _snapshotsAhead, Metrics);
        if (_snapshotsAhead.Count > 0)
            _snapshotsAhead.RemoveAll(snapshot => snapshot.Version <= batch.After.Version);
        if (feeds.Enricher.IsRegistered && Array.Exists(_subscribers.All, subscriber => subscriber.NeedsPayloads))
            batch.Fields = await feeds.Enricher.FetchAsync(topic, batch.Events).ConfigureAwait(false);
        _viewBeforeBatch = View;
        _view = batch.After;
        Metrics.Published();
        ForEach(_subscribers.All, subscriber => subscriber.OnBatch(batch));
        _viewBeforeBatch = null;
    }

    // Delivering them can take so much of a small node's CPU that its own clients, which wait for replies, never reach a high rate.
    private void CountRemoteUpdates(List<TopicDiff> diffs)
    {
        var (self, updates) = (feeds.Tracker.Self, 0);
        foreach (var diff in diffs)
        {
            foreach (var change in diff.Events)
            {
                if (change.Kind == PresenceEventKind.Updated && change.Presence.Node != self)
                    updates++;
            }
        }

        feeds.Tracker.Protection.Updates.Count(updates);
    }

    private async Task DeliverSnapshotsAsync()
    {
        for (long? sentAt = null; await _joining.Reader.WaitToReadAsync(_end.Token).ConfigureAwait(false); sentAt = Clock.GetTimestamp())
        {
            // Wait for more subscribers to share the encoded state with.
            if (_joining.Reader.TryPeek(out var first) && first.NeedsPayloads)
                await DelayAsync(sentAt, feeds.Window.ForSize(_batchedSubscribers) / SnapshotsPerWindow).ConfigureAwait(false);
            await _deliveryLock.WaitAsync(_end.Token).ConfigureAwait(false);
            try
            {
                await DeliverSnapshotAsync([.. TakeJoining()]).ConfigureAwait(false);
            }
            finally
            {
                _deliveryLock.Release();
            }
        }
    }

    private async Task DeliverSnapshotAsync(FeedSubscriber[] joiners)
    {
        foreach (var joiner in joiners)
        {
            _subscribers.Add(joiner);
            if (joiner.IsBatched)
                Interlocked.Increment(ref _batchedSubscribers);

            // If it ended while it was queued, its own Remove came too early and found nothing.
            if (joiner.IsEnded)
                Remove(joiner);
        }

        // Prefer the tracker's list, which can be ahead of the subscription. An empty list has no reliable version, so it is not used.
        var listed = feeds.Tracker.List(topic);
        var view = listed.MetaCount > 0 && listed.Version > View.Version ? listed : View;
        if (view != View && view != _snapshotsAhead.LastOrDefault())
            _snapshotsAhead.Add(view);

        var needsFields = Array.Exists(joiners, joiner => joiner.NeedsPayloads);
        var fields = needsFields ? await EnrichAsync(view.Keys).ConfigureAwait(false) : FrozenDictionary<string, Meta>.Empty;
        var snapshot = new FeedSnapshot(view, fields, () => EncodeState(view, fields));
        ForEach(joiners, joiner => joiner.OnSnapshot(snapshot));
    }

    private FeedMessage EncodeState(TopicView view, IReadOnlyDictionary<string, Meta> fields)
    {
        // Without memory for another large state, joiners get the last one, which other clients are still receiving, and then a diff.
        if (feeds.Pool.IsFull && _largeState?.TryGetTarget(out var earlier) == true)
            return earlier;

        var state = FeedMessage.State(view, fields);
        Metrics.Encoded(state);
        _largeState = state.IsLarge ? new WeakReference<FeedMessage>(state) : null;
        return state;
    }

    private IEnumerable<FeedSubscriber> TakeJoining()
    {
        while (_joining.Reader.TryRead(out var subscriber))
            yield return subscriber;
    }

    /// <summary>Waits until the duration has elapsed since a timestamp. Without one (nothing was sent yet), it does not wait.</summary>
    private Task DelayAsync(long? since, TimeSpan duration) =>
        since is { } start && duration - Clock.GetElapsedTime(start) is var left && left > TimeSpan.Zero
            ? Task.Delay(left, Clock, _end.Token)
            : Task.CompletedTask;
}
