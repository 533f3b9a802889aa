using System.Threading.Channels;
using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.UserTracking;

/// <summary>
/// Runs the callbacks of <see cref="UserTrackingOptions"/> for one connection. Every node sees every change and serves only its own
/// clients, so each client gets each event once. The callbacks run in a loop of their own, so a slow one delays no other client.
/// </summary>
/// <remarks>The feed supplies a topic's users, then batches of changes. <c>_source</c> buffers and writes what callbacks send.</remarks>
/// <param name="batchesMax">How many batches can wait for the callbacks. After that, they receive only the net change.</param>
internal sealed class UserEventSubscriber(
    TopicFeed feed,
    HubClient client,
    IServiceProvider services,
    UserTrackingOptions options,
    UserTrackingLog log,
    int batchesMax
) : DiffSubscriber(feed, client.Session.HiddenKeys)
{
    private const int UnsharedBatchKeysMax = 64;

    private static readonly TimeSpan CallbackTimeout = TimeSpan.FromSeconds(30);

    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<KeyTransition[]> _batches = Channel.CreateBounded<KeyTransition[]>(batchesMax);
    private readonly CallbackSource _source = new(client.Connection, client.Session.Outbox, feed.Topic);
    private TopicView? _snapshot;

    /// <summary>Completes when the list of users has been determined, or the subscriber has ended.</summary>
    public Task Started => _started.Task;

    public override int Queued => _batches.Reader.Count;

    private HubRecipient Recipient => field ??= new(client, _source, services);

    public override void OnFeedFailed() => client.Abort();

    /// <summary>Runs the callbacks until the subscriber ends. Call it after <see cref="Started"/>.</summary>
    public async Task RunCallbacksAsync()
    {
        await SendListAsync().ConfigureAwait(false);
        while (!_source.IsEnded && await _batches.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            while (TakeBatch() is { } batch)
            {
                foreach (var (userId, hasJoined) in batch)
                    await CallAsync(hasJoined ? options.OnUserOnline : options.OnUserOffline, userId).ConfigureAwait(false);
            }

            await _source.FlushAsync().ConfigureAwait(false);
        }
    }

    protected override TopicView SendSnapshot(FeedSnapshot snapshot, HiddenKeys hidden)
    {
        _snapshot = hidden.Filter(snapshot.View);
        _started.TrySetResult();
        return snapshot.View;
    }

    protected override bool TrySendChanges(FeedChanges changes, ref TopicView seen)
    {
        // False sets IsBehind: batches are skipped until TakeBatch has emptied the queue and computed the net change. The queue does not
        // limit a batch's size, so also skip a large one that was filtered for this client alone, which would take extra memory.
        if (changes is { IsUnshared: true, Keys.Length: > UnsharedBatchKeysMax })
            return false;

        if (changes.Keys.Length == 0 || _batches.Writer.TryWrite(changes.Keys))
            return true;

        Feed.Metrics.Lagged();
        return false;
    }

    // The empty batch wakes the loop. If the queue is full, the loop is running anyway.
    protected override void ScheduleCatchUp() => _batches.Writer.TryWrite([]);

    // Waits neither for the application's callback nor for a slow client, whose connection has other uses.
    protected override Task StopSendingAsync()
    {
        _source.End();
        _batches.Writer.TryComplete();
        _started.TrySetResult();
        return Task.CompletedTask;
    }

    private async Task SendListAsync()
    {
        if (Interlocked.Exchange(ref _snapshot, null) is { } users && options.OnUserList is { } callback)
        {
            // When thousands connect at once, their lists must not all be created and then wait for memory.
            var (session, bytes) = (client.Session, users.Keys.Sum(userId => (long)userId.Length));
            if (bytes > SharedPayload.LargeBytes)
                await session.Budget.Copies.WaitForRoomAsync(session.Outbox, users.Topic, bytes, client.Aborted).ConfigureAwait(false);
            await CallAsync(callback, users.Keys.ToArray()).ConfigureAwait(false);
        }

        await _source.FlushAsync().ConfigureAwait(false);
    }

    private KeyTransition[]? TakeBatch()
    {
        lock (Gate)
        {
            if (_batches.Reader.TryRead(out var batch) || !IsBehind)
                return batch;
        }

        return [.. KeyTransition.AllIn(CatchUp())];
    }

    private async Task CallAsync<T>(Func<HubRecipient, T, Task>? callback, T argument)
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
