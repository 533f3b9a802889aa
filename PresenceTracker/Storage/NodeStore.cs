using System.Threading.Channels;
using PresenceTracker.Reading;

namespace PresenceTracker.Storage;

/// <summary>
/// Keeps a node and its store in sync. One background loop makes all writes, in rounds, and retries after a failure. No actor waits for it.
/// </summary>
internal sealed class NodeStore(ITrackerStore store, INodeContext node, BanView bans, LastSeenTimes times, StoreHealth health)
{
    private static readonly TimeSpan RoundInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaintenanceInterval = TimeSpan.FromMinutes(10);

    // How long startup, or a call such as a ban, waits for the store.
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(3);

    private readonly Channel<bool> _wakeUps = Channel.CreateBounded<bool>(1);
    private readonly TaskCompletionSource<Exception?> _firstAttempt = NewOutcome();
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Callers wait for the outcome of the next round, which is the first that is sure to include their change. Null if none waits.
    private TaskCompletionSource<Exception?>? _nextBanWrite;
    private TaskCompletionSource<Exception?>? _nextLastSeenWrite;
    private Task? _loadingTimes;
    private long _maintainedAt;
    private bool _mayHaveExpiredRows;
    private volatile bool _hasReadBans;
    private volatile bool _isOpen;
    private volatile bool _isStopping;

    public BanStorage Bans { get; } = new(store, node, bans);

    public LastSeenStorage LastSeen { get; } = new(store, node, times);

    public StoreLookups Lookups { get; } = new(store, node.SystemClock, health);

    public bool IsAvailable => _isOpen;

    public int PendingCount => Bans.PendingCount + times.Backlog.Count;

    /// <summary>Completes with null if the store was read at startup; otherwise with the failure.</summary>
    public Task<Exception?> FirstAttempt => _firstAttempt.Task;

    /// <summary>Waits until the store has been read or has failed, and throws if it is invalid.</summary>
    public async Task WaitForFirstAttemptAsync(CancellationToken cancellationToken)
    {
        if (await _firstAttempt.Task.WaitAsync(cancellationToken).ConfigureAwait(false) is InvalidStoreException invalid)
            throw invalid;
    }

    /// <summary>Waits until the recent last-seen times are in memory, unless the store is unavailable.</summary>
    public async Task WaitForTimesAsync() =>
        await (
            await _firstAttempt.Task.ConfigureAwait(false) is InvalidStoreException ? node.Stopped : _loadingTimes ?? Task.CompletedTask
        ).ConfigureAwait(false);

    /// <returns>Null once the store has every decision that was published before the call; otherwise the failure.</returns>
    public Task<Exception?> FlushBansAsync(CancellationToken cancellationToken) =>
        FlushAsync(NextOutcome(ref _nextBanWrite), cancellationToken);

    /// <returns>Null once the store has every last-seen row that was pending at the call; otherwise the failure.</returns>
    public Task<Exception?> FlushLastSeenAsync(CancellationToken cancellationToken) =>
        FlushAsync(NextOutcome(ref _nextLastSeenWrite), cancellationToken);

    /// <summary>Writes what is pending and a last heartbeat, which dates the users who are still online. Then closes the store.</summary>
    public async Task StopAsync()
    {
        _isStopping = true;
        WakeUp();
        await _closed.Task.WaitAsync(StopTimeout, node.SystemClock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_closed.Task.IsCompleted || health.IsFailing)
            health.StoppedUnsaved(PendingCount);
    }

    public async Task RunAsync(IStoreOwner owner)
    {
        try
        {
            await Task.WhenAny(owner.ActorsStarted, node.Stopped).ConfigureAwait(false);
            await using var rounds = node.SystemClock.CreateTimer(_ => WakeUp(), null, RoundInterval, RoundInterval).ConfigureAwait(false);
            await using var startup = node
                .SystemClock.CreateTimer(_ => OnStartupTimeout(), null, WaitTimeout, Timeout.InfiniteTimeSpan)
                .ConfigureAwait(false);
            while (!node.Stopped.IsCompleted)
            {
                var isLast = _isStopping;
                if (!await RunRoundAsync(owner).ConfigureAwait(false) || isLast)
                    break;

                await _wakeUps.Reader.ReadAsync().ConfigureAwait(false);
            }

            _isOpen = false;
            await StoreCall.RunAsync(node.SystemClock, _ => store.CloseAsync()).ConfigureAwait(false);
        }
        finally
        {
            var stopped = new TrackerStoppedException("the store is closed");
            _firstAttempt.TrySetResult(stopped);
            _nextBanWrite?.TrySetResult(stopped);
            _nextLastSeenWrite?.TrySetResult(stopped);
            _closed.TrySetResult();
        }
    }

    /// <returns>False if the node is stopping because the store is invalid.</returns>
    private async Task<bool> RunRoundAsync(IStoreOwner owner)
    {
        var lastSeenWrite = Interlocked.Exchange(ref _nextLastSeenWrite, null);
        TaskCompletionSource<Exception?>? banWrite = null;
        try
        {
            await ReadAsync(owner).ConfigureAwait(false);

            // Bans are written first, and between the batches of a long backlog, because their callers are waiting.
            do
            {
                banWrite = Interlocked.Exchange(ref _nextBanWrite, null);
                await Bans.WriteAsync().ConfigureAwait(false);
                banWrite?.SetResult(null);
                _loadingTimes ??= owner.LoadAsync(await LastSeen.ReadRecentAsync().ConfigureAwait(false));
                _firstAttempt.TrySetResult(null);
            } while (
                !await LastSeen.WriteAsync(isUrgent: lastSeenWrite is not null || _isStopping || health.IsFailing).ConfigureAwait(false)
            );

            lastSeenWrite?.SetResult(null);
            if (_mayHaveExpiredRows && !_isStopping)
                _mayHaveExpiredRows = await StoreCall
                    .RunAsync(node.SystemClock, token => store.DeleteExpiredAsync(times.RetainedSince, token))
                    .ConfigureAwait(false);
            health.SyncSucceeded();
            return true;
        }
        catch (Exception error)
        {
            _isOpen = false;
            var isFatal = error is InvalidStoreException && owner.TryAbortStartup(error.Message);
            if (!isFatal)
                ReportFailure(error);
            _firstAttempt.TrySetResult(error);
            (banWrite ?? Interlocked.Exchange(ref _nextBanWrite, null))?.TrySetResult(error);
            lastSeenWrite?.TrySetResult(error);
            return !isFatal;
        }
    }

    // Bans are read again periodically, because a partitioned node may have stored one and then stopped for good.
    private async Task ReadAsync(IStoreOwner owner)
    {
        if (_isOpen && node.Clock.GetElapsedTime(_maintainedAt) < MaintenanceInterval)
            return;

        await StoreCall.RunAsync(node.SystemClock, token => store.OpenAsync(owner.ClusterName, token)).ConfigureAwait(false);
        await Bans.LoadAsync().ConfigureAwait(false);
        _hasReadBans = true;
        (_isOpen, _mayHaveExpiredRows, _maintainedAt) = (true, true, node.Clock.GetTimestamp());
    }

    private void OnStartupTimeout()
    {
        if (_firstAttempt.Task.IsCompleted)
            return;

        // The failure is reported first, because callers that wait for the first attempt then check the store's health.
        var error = _hasReadBans ? null : NoAnswer();
        if (error is not null)
            ReportFailure(error);
        _firstAttempt.TrySetResult(error);
    }

    private void ReportFailure(Exception error)
    {
        health.SyncFailed(error);
        if (!_hasReadBans)
            Bans.ReportUnavailable();
    }

    private async Task<Exception?> FlushAsync(Task<Exception?> outcome, CancellationToken cancellationToken)
    {
        WakeUp();
        try
        {
            return await outcome.WaitAsync(WaitTimeout, node.SystemClock, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return NoAnswer();
        }
    }

    private void WakeUp() => _wakeUps.Writer.TryWrite(true);

    private static Task<Exception?> NextOutcome(ref TaskCompletionSource<Exception?>? next)
    {
        var created = NewOutcome();
        return (Interlocked.CompareExchange(ref next, created, null) ?? created).Task;
    }

    private static TimeoutException NoAnswer() => new($"The store did not answer within {WaitTimeout.TotalSeconds} s.");

    private static TaskCompletionSource<Exception?> NewOutcome() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>What the store's loop needs from the layers above it.</summary>
internal interface IStoreOwner
{
    string ClusterName { get; }

    Task ActorsStarted { get; }

    /// <summary>Adds the most recent stored rows to the last-seen table.</summary>
    Task LoadAsync(List<StoredLastSeen> rows);

    /// <summary>Stops the node with an error, unless it has become ready.</summary>
    bool TryAbortStartup(string reason);
}
