using System.Threading.Channels;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Hubs.UserTracking;

/// <summary>
/// Runs the application's callbacks for one connection and topic. Every node sees every change and serves only its own clients, so each
/// client gets each event once. The callbacks run in a loop of their own, so a slow one delays no other client.
/// </summary>
/// <param name="keepsOnlyLatest">Whether a batch replaces the one that waits. The subclass must then find what it has missed.</param>
/// <typeparam name="TBatch">What waits for the callbacks. If too many do, the callbacks receive only the net change.</typeparam>
internal abstract class CallbackSubscriber<TBatch>(TopicFeed feed, HubClient client, CallbackRunner runner, bool keepsOnlyLatest = false)
    : DiffSubscriber(feed, client.Session.HiddenKeys)
    where TBatch : class
{
    private const int UnsharedBatchKeysMax = 64;

    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<(TBatch? Batch, int Keys)> _batches = Channel.CreateBounded<(TBatch?, int)>(
        keepsOnlyLatest
            ? new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest }
            : new BoundedChannelOptions(client.Session.Tracker.Settings.SubscriberQueue)
    );
    private TopicView? _snapshot;
    private int _queuedKeys;

    /// <summary>Completes when the first list has been determined, or the subscriber has ended.</summary>
    public Task Started => _started.Task;

    public override int Queued => _batches.Reader.Count;

    public CallbackRunner Runner => runner;

    private QueueLimit Limit => new(client.Session.Tracker.Settings.SubscriberQueue);

    public override void OnFeedFailed() => client.Abort();

    /// <summary>Runs the callback for the first list, unless it has run. Call it after <see cref="Started"/>.</summary>
    public async Task SendListAsync()
    {
        if (Interlocked.Exchange(ref _snapshot, null) is { } topic)
            await ReportListAsync(topic).ConfigureAwait(false);
        await runner.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>Runs the callbacks until the subscriber ends. Call it after <see cref="Started"/>.</summary>
    public async Task RunCallbacksAsync()
    {
        await SendListAsync().ConfigureAwait(false);
        while (!runner.IsEnded && await _batches.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            while (TryTakeBatch(out var batch))
                await (batch is null ? OnWokenAsync() : ReportAsync(batch)).ConfigureAwait(false);

            await runner.FlushAsync().ConfigureAwait(false);
        }
    }

    /// <summary>The number of keys whose changes the callbacks must receive.</summary>
    protected abstract int CountKeys(FeedChanges changes);

    /// <summary>Runs in the feed's loop, so it must not call application code.</summary>
    protected abstract TBatch BatchOf(FeedChanges changes);

    protected abstract TBatch BatchOf(TopicDiff missed);

    /// <param name="topic">Includes the client's hidden keys.</param>
    protected abstract Task ReportListAsync(TopicView topic);

    protected abstract Task ReportAsync(TBatch batch);

    /// <summary>Runs in place of <see cref="ReportAsync"/> after <see cref="Wake"/>, unless a batch arrives first.</summary>
    protected virtual Task OnWokenAsync() => Task.CompletedTask;

    protected void Wake()
    {
        lock (Gate)
        {
            if (_batches.Reader.Count == 0)
                _batches.Writer.TryWrite((null, 0));
        }
    }

    protected sealed override TopicView SendSnapshot(FeedSnapshot snapshot, HiddenKeys hidden)
    {
        _snapshot = snapshot.View;
        _started.TrySetResult();
        return snapshot.View;
    }

    protected sealed override bool TrySendChanges(FeedChanges changes, ref TopicView seen)
    {
        // False sets IsBehind: batches are skipped until TryTakeBatch has emptied the queue and computed the net change. The queue does not
        // limit a batch's size, so also skip a large one that was filtered for this client alone, which would take extra memory.
        var keys = CountKeys(changes);
        if (changes.IsUnshared && keys > UnsharedBatchKeysMax)
            return false;

        if (keys > 0 && keepsOnlyLatest)
            return _batches.Writer.TryWrite((BatchOf(changes), 0));

        if (keys == 0 || (!Limit.IsReached(Queued, _queuedKeys) && _batches.Writer.TryWrite((BatchOf(changes), keys))))
        {
            _queuedKeys += keys;
            return true;
        }

        Feed.Metrics.Lagged();
        return false;
    }

    // Null wakes the loop. If the queue is full, the loop is running anyway.
    protected sealed override void ScheduleCatchUp() => _batches.Writer.TryWrite((null, 0));

    // Waits neither for the application's callback nor for a slow client, whose connection has other uses.
    protected sealed override Task StopSendingAsync()
    {
        _ = runner.EndAsync();
        _batches.Writer.TryComplete();
        _started.TrySetResult();
        return Task.CompletedTask;
    }

    private bool TryTakeBatch(out TBatch? batch)
    {
        lock (Gate)
        {
            var hasTaken = _batches.Reader.TryRead(out var next);
            batch = next.Batch;
            _queuedKeys -= next.Keys;
            if (hasTaken && !(keepsOnlyLatest && IsBehind))
                return true;
            if (!IsBehind)
                return false;
        }

        batch = BatchOf(CatchUp());
        return true;
    }
}
