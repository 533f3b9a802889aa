using System.Threading.Channels;
using PresenceTracker.Reading;

namespace PresenceTracker.Storage;

/// <summary>
/// Copies a node's bans and last-seen times to its database (the store), and loads them at startup, so that they survive a restart of all
/// nodes. The database can be slow or down, so one background loop makes all writes, and no actor waits for it.
/// </summary>
/// <remarks>
/// <para>The loop runs a round every second, and at once when a caller waits for its change to be stored (a flush). A round opens the store
/// and reads its bans, writes the queued changes, and deletes expired rows. Opening and deleting are only due after a start, after a
/// failure and every ten minutes. The recent last-seen times are loaded only once, before the first of them is written.</para>
/// <para>The store is unavailable until a round has opened it, and again after a round has failed. Changes then stay queued, and the next
/// round retries. The loop ends with one last round when the node stops, or at once if the store's data is invalid at startup.</para>
/// </remarks>
internal sealed class NodeStore(ITrackerStore store, INodeContext node, BanView bans, LastSeenTimes times, StoreHealth health)
{
    private static readonly TimeSpan RoundInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReopenInterval = TimeSpan.FromMinutes(10);

    // How long startup, or a flush, waits for the store.
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(5);

    private readonly LastSeenStorage _lastSeen = new(store, node, times);
    private readonly FlushRequests _banFlushes = new();
    private readonly FlushRequests _lastSeenFlushes = new();

    // Holds at most one request, so that many requests during a round cause only one more round.
    private readonly Channel<bool> _roundRequests = Channel.CreateBounded<bool>(1);
    private readonly TaskCompletionSource _loopEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _openedAt;
    private bool _mayHaveExpiredRows;
    private volatile bool _isAvailable;
    private volatile bool _isStopping;

    public BanStorage Bans { get; } = new(store, node, bans);

    public StoreLookups Lookups { get; } = new(store, node.SystemClock, health);

    public StoreStartup Startup { get; } = new(node);

    /// <inheritdoc cref="StoreStartup.FirstAttempt"/>
    public Task<Exception?> FirstAttempt => Startup.FirstAttempt;

    public bool IsAvailable => _isAvailable;

    /// <summary>The number of rows that are queued for writing.</summary>
    public int PendingCount => Bans.PendingCount + times.Backlog.Count;

    /// <returns>Null once the store has every ban and unban that was queued before the call; otherwise the failure.</returns>
    public Task<Exception?> FlushBansAsync(CancellationToken cancellationToken) => FlushAsync(_banFlushes, cancellationToken);

    /// <returns>Null once the store has every last-seen row that was queued before the call; otherwise the failure.</returns>
    public Task<Exception?> FlushLastSeenAsync(CancellationToken cancellationToken) => FlushAsync(_lastSeenFlushes, cancellationToken);

    /// <inheritdoc cref="LastSeenStorage.OnWithdrawn"/>
    public void OnWithdrawn() => _lastSeen.OnWithdrawn();

    /// <summary>Runs the last round, which also records until when this node's users were online, and closes the store.</summary>
    public async Task StopAsync()
    {
        _isStopping = true;
        RequestRound();
        await _loopEnded
            .Task.WaitAsync(ShutdownTimeouts.StoreClose, node.SystemClock)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_loopEnded.Task.IsCompleted || health.IsFailing)
            health.StoppedUnsaved(PendingCount);
    }

    /// <summary>Runs the loop. Call it once.</summary>
    public async Task RunAsync(IStoreOwner owner)
    {
        var clock = node.SystemClock;
        try
        {
            await Task.WhenAny(owner.ActorsStarted, node.Terminated).ConfigureAwait(false);
            await using var roundTimer = clock.CreateTimer(_ => RequestRound(), null, RoundInterval, RoundInterval).ConfigureAwait(false);
            var startupTimer = clock.CreateTimer(_ => OnStartupTimeout(), null, WaitTimeout, Timeout.InfiniteTimeSpan);
            await using var startupTimerLifetime = startupTimer.ConfigureAwait(false);
            while (!node.Terminated.IsCompleted)
            {
                var isLastRound = _isStopping;
                var canContinue = await RunRoundAsync(owner).ConfigureAwait(false);
                if (isLastRound || !canContinue)
                    break;

                await _roundRequests.Reader.ReadAsync().ConfigureAwait(false);
            }

            _isAvailable = false;
            await StoreCall.RunAsync(clock, _ => store.CloseAsync()).ConfigureAwait(false);
        }
        finally
        {
            var stopped = new TrackerStoppedException("the store is closed");
            Startup.EndFirstAttempt(stopped);
            _banFlushes.Close(stopped);
            _lastSeenFlushes.Close(stopped);
            _loopEnded.TrySetResult();
        }
    }

    /// <returns>False if the store's data is invalid, and the node therefore aborts its startup.</returns>
    private async Task<bool> RunRoundAsync(IStoreOwner owner)
    {
        // A flush is taken before the write that answers it, so that this write is sure to include the caller's change.
        var lastSeenFlush = _lastSeenFlushes.Take();
        TaskCompletionSource<Exception?>? banFlush = null;
        try
        {
            await OpenAndReadBansIfDueAsync(owner.ClusterName).ConfigureAwait(false);

            // Last-seen rows are written in batches. Bans are written before each batch, because their callers are waiting.
            var hasWrittenAll = false;
            while (!hasWrittenAll)
            {
                banFlush = _banFlushes.Take();
                await Bans.WriteAsync().ConfigureAwait(false);
                banFlush?.SetResult(null);

                await Startup.LoadTimesOnceAsync(_lastSeen, owner).ConfigureAwait(false);
                var isUrgent = lastSeenFlush is not null || _isStopping || health.IsFailing;
                hasWrittenAll = await _lastSeen.WriteAsync(isUrgent).ConfigureAwait(false);
            }

            lastSeenFlush?.SetResult(null);
            if (_mayHaveExpiredRows && !_isStopping)
                _mayHaveExpiredRows = await DeleteExpiredBatchAsync().ConfigureAwait(false);
            health.SyncSucceeded();
            return true;
        }
        catch (Exception error)
        {
            _isAvailable = false;
            var isFatal = error is InvalidStoreException && owner.TryAbortStartup(error.Message);
            if (!isFatal)
                ReportFailure(error);
            Startup.EndFirstAttempt(error);
            (banFlush ?? _banFlushes.Take())?.TrySetResult(error);
            lastSeenFlush?.TrySetResult(error);
            return !isFatal;
        }
    }

    // Bans are read again periodically, because a partitioned node may have stored one and then stopped for good. That interval follows
    // Clock, which an application's tests may fake. Rounds and timeouts use SystemClock, so that they continue while Clock is stopped.
    private async Task OpenAndReadBansIfDueAsync(string clusterName)
    {
        if (_isAvailable && node.Clock.GetElapsedTime(_openedAt) < ReopenInterval)
            return;

        await StoreCall.RunAsync(node.SystemClock, token => store.OpenAsync(clusterName, token)).ConfigureAwait(false);
        await Bans.LoadAsync().ConfigureAwait(false);
        (_isAvailable, _mayHaveExpiredRows, _openedAt) = (true, true, node.Clock.GetTimestamp());
    }

    /// <returns>Whether more expired rows may remain.</returns>
    private Task<bool> DeleteExpiredBatchAsync() =>
        StoreCall.RunAsync(node.SystemClock, token => store.DeleteExpiredAsync(times.RetainedSince, token));

    // Startup does not wait longer for a slow store. That is a failure only if the bans have not been read yet.
    private void OnStartupTimeout()
    {
        if (FirstAttempt.IsCompleted)
            return;

        // The failure is reported first, because callers that wait for the first attempt then check the store's health.
        var error = Bans.HasLoaded ? null : StoreCall.TimedOut(WaitTimeout);
        if (error is not null)
            ReportFailure(error);
        Startup.EndFirstAttempt(error);
    }

    private void ReportFailure(Exception error)
    {
        health.SyncFailed(error);
        if (!Bans.HasLoaded)
            Bans.ReportUnavailable();
    }

    private async Task<Exception?> FlushAsync(FlushRequests flushes, CancellationToken cancellationToken)
    {
        var outcome = flushes.Add();
        RequestRound();
        try
        {
            return await outcome.WaitAsync(WaitTimeout, node.SystemClock, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return StoreCall.TimedOut(WaitTimeout);
        }
    }

    private void RequestRound() => _roundRequests.Writer.TryWrite(true);
}
