using System.Threading.Channels;
using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Hubs.UserTracking;

/// <summary>
/// Runs the application's callbacks for one connection and topic. Every node sees every change and serves only its own clients, so each
/// client gets each event once. The callbacks run in a loop of their own, so a slow one delays no other client.
/// </summary>
/// <remarks>The feed supplies the topic, then batches of changes. <c>_source</c> buffers and writes what callbacks send.</remarks>
/// <typeparam name="TBatch">What waits for the callbacks. If too many do, the callbacks receive only the net change.</typeparam>
internal abstract class CallbackSubscriber<TBatch>(TopicFeed feed, HubClient client, IServiceProvider services, UserTrackingLog log)
    : DiffSubscriber(feed, client.Session.HiddenKeys)
    where TBatch : class
{
    private const int UnsharedBatchKeysMax = 64;

    private static readonly TimeSpan CallbackTimeout = TimeSpan.FromSeconds(30);

    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<(TBatch? Batch, int Keys)> _batches = Channel.CreateBounded<(TBatch?, int)>(
        client.Session.Tracker.Settings.SubscriberQueue
    );
    private readonly CallbackSource _source = new(client.Connection, client.Session.Outbox, feed.Topic);
    private TopicView? _snapshot;
    private int _queuedKeys;

    /// <summary>Completes when the first list has been determined, or the subscriber has ended.</summary>
    public Task Started => _started.Task;

    public override int Queued => _batches.Reader.Count;

    protected virtual QueueLimit Limit => new(client.Session.Tracker.Settings.SubscriberQueue);

    private HubRecipient Recipient => field ??= new(client, _source, services);

    public override void OnFeedFailed() => client.Abort();

    /// <summary>Runs the callback for the first list, unless it has run. Call it after <see cref="Started"/>.</summary>
    public async Task SendListAsync()
    {
        if (Interlocked.Exchange(ref _snapshot, null) is { } topic)
            await ReportListAsync(topic).ConfigureAwait(false);
        await _source.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>Runs the callbacks until the subscriber ends. Call it after <see cref="Started"/>.</summary>
    public async Task RunCallbacksAsync()
    {
        await SendListAsync().ConfigureAwait(false);
        while (!_source.IsEnded && await _batches.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            while (TryTakeBatch(out var batch))
            {
                if (batch is not null)
                    await ReportAsync(batch).ConfigureAwait(false);
            }

            await _source.FlushAsync().ConfigureAwait(false);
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
        _source.End();
        _batches.Writer.TryComplete();
        _started.TrySetResult();
        return Task.CompletedTask;
    }

    /// <summary>When thousands connect at once, their lists must not all be created and then wait for memory.</summary>
    protected async Task WaitForMemoryAsync(long listBytes)
    {
        var session = client.Session;
        if (listBytes > SharedPayload.LargeBytes)
            await session.Budget.Copies.WaitForRoomAsync(session.Outbox, Feed.Topic, listBytes, client.Aborted).ConfigureAwait(false);
    }

    protected async Task CallAsync<T>(Func<HubRecipient, T, Task>? callback, T argument)
    {
        if (callback is null || _source.IsEnded)
            return;

        _source.BeginBuffering();
        var call = InvokeAsync(callback, argument);
        if (!call.IsCompleted)
            await WaitForCallbackAsync(call).ConfigureAwait(false);

        // Backpressure, also for a callback that does not await what it sends.
        await _source.LastWrite.ConfigureAwait(false);
    }

    private bool TryTakeBatch(out TBatch? batch)
    {
        lock (Gate)
        {
            var hasTaken = _batches.Reader.TryRead(out var next);
            batch = next.Batch;
            _queuedKeys -= next.Keys;
            if (hasTaken)
                return true;
            if (!IsBehind)
                return false;
        }

        batch = BatchOf(CatchUp());
        return true;
    }

    private async Task WaitForCallbackAsync(Task call)
    {
        // Send the buffered messages of earlier callbacks, which must not wait for this one.
        var write = _source.FlushAsync();
        while (true)
        {
            await write.ConfigureAwait(false);
            await call.WaitAsync(CallbackTimeout, client.Session.Registry.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompleted || _source.IsEnded)
                return;

            // Restart the timeout if the callback has sent something meanwhile, because it may only have been waiting for a slow client.
            if (write == _source.LastWrite)
                break;

            write = _source.LastWrite;
        }

        // Later events must not overtake this one. The client gets a current list when it reconnects.
        log.CallbackTimedOut(CallbackTimeout);
        _source.End();
        client.Abort();
    }

    private async Task InvokeAsync<T>(Func<HubRecipient, T, Task> callback, T argument)
    {
        using var trace = CallbackTraces.Start("presence.user_event");
        try
        {
            await Recipient.RunInScopeAsync(callback, argument).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            log.CallbackFailed(failure);
        }
    }
}
