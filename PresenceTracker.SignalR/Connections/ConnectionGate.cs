using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Connections;

/// <summary>Throttles new client connections during a reconnect storm, and lists the open ones for shutdown. Thread-safe.</summary>
internal sealed class ConnectionGate(IServiceProvider services)
{
    private static readonly TimeSpan RoundMin = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RoundMax = TimeSpan.FromMilliseconds(400);
    private static readonly Refusal Busy = new(PresenceErrorCode.Overloaded, "Too many clients are connecting at once. Connect again.");

    private readonly HashSet<LiveConnection> _open = [];
    private AdmissionQueue? _admission;
    private volatile bool _isAdmitting = true;
    private volatile bool _isClosed;
    private int _waitingForBans;

    /// <summary>Raised for each client that is rejected because this node is draining: moving its clients away before it stops.</summary>
    public event Action? Misrouted;

    /// <summary>Raised before the remaining connections are closed.</summary>
    public event Action? Closing;

    /// <summary>Whether the application is stopping, and any drain is over.</summary>
    public bool IsClosed => _isClosed;

    public bool IsAdmitting => _isAdmitting;

    public int Count
    {
        get
        {
            lock (_open)
                return _open.Count;
        }
    }

    // Resolved on first use, because the gate is created when a hub is mapped, and the node must not start before the host.
    private Tracker Tracker => field ??= services.GetRequiredService<Tracker>();

    // Admits waiting clients in batches, one per round. A batch's joins replicate together, so smaller ones cost more CPU time per client.
    private AdmissionQueue Admission =>
        LazyInitializer.EnsureInitialized(ref _admission, () =>
            new(perRound: 16 * Environment.ProcessorCount, NextRoundAsync, Tracker.SystemClock)
        );

    /// <summary>Waits until the node has loaded the bans from its store, if it has one, and has capacity for another connection.</summary>
    /// <param name="needsBans">False for a hub that does not serve presence.</param>
    /// <param name="needsMemory">False for a hub that does not use presence at all. It stays open when the heap is nearly full.</param>
    /// <returns>Null if the connection is admitted.</returns>
    public async ValueTask<Refusal?> AdmitAsync(CancellationToken aborted, bool needsBans = true, bool needsMemory = true)
    {
        // Every client retries a rejected connection, but not always a rejected join.
        if (needsBans && await WaitForBansAsync(aborted).ConfigureAwait(false) is { } notLoaded)
            return notLoaded;

        // Checked before the queue too, because a waiting connection already uses memory.
        if (_isAdmitting && await IsFullAsync().ConfigureAwait(false))
            return Refusal.Full;
        if (_isAdmitting && !await Admission.EnterAsync(aborted).ConfigureAwait(false))
            return Busy;
        if (_isAdmitting && await IsFullAsync().ConfigureAwait(false))
            return Refusal.Full;
        if (_isAdmitting)
            return null;

        if (!_isClosed)
            Misrouted?.Invoke();
        return Refusal.Stopping;

        async ValueTask<bool> IsFullAsync() => needsMemory && !await Tracker.Protection.TryAdmitAsync().ConfigureAwait(false);
    }

    /// <summary>Registers an admitted connection.</summary>
    /// <param name="close">Closes the connection in a way that makes its client reconnect.</param>
    /// <param name="hubClosed">For a hub's connection, the token that is canceled when its transport has ended.</param>
    public LiveConnection Open(Action close, CancellationToken? hubClosed = null)
    {
        var connection = new LiveConnection(this, close) { HubClosed = hubClosed };
        lock (_open)
            _open.Add(connection);

        // A shutdown that began after the admission may have missed this connection.
        if (_isClosed)
            connection.Close();
        return connection;
    }

    /// <inheritdoc cref="Load.ProcessLoad.CountConnection"/>
    public IDisposable CountMemory() => Tracker.Load.CountConnection();

    public void Remove(LiveConnection connection)
    {
        lock (_open)
            _open.Remove(connection);
    }

    /// <summary>Rejects all later connections, and returns those that are open. Can be called repeatedly.</summary>
    public LiveConnection[] StopAdmitting()
    {
        _isAdmitting = false;
        lock (_open)
            return [.. _open];
    }

    /// <summary>Closes the remaining connections, except those of hubs, which the application may still send to.</summary>
    public void Close()
    {
        _isClosed = true;
        Closing?.Invoke();
        foreach (var connection in StopAdmitting().Where(connection => connection.HubClosed is null))
            connection.Close();
    }

    /// <summary>Closes the connections of hubs, and blocks until their clients have received what was sent, for a second at most.</summary>
    public void CloseHubs()
    {
        var hubs = Array.FindAll(StopAdmitting(), connection => connection.HubClosed is not null);

        // Real time, because a blocked shutdown cannot advance a fake clock.
#pragma warning disable RS0030
        Task.WhenAll(hubs.Select(hub => hub.CloseHubAsync())).Wait(ShutdownTimeouts.HubClose);
#pragma warning restore RS0030
        Array.ForEach(hubs, hub => hub.Close());
    }

    private async ValueTask<Refusal?> WaitForBansAsync(CancellationToken aborted)
    {
        try
        {
            return Interlocked.Increment(ref _waitingForBans) > AdmissionQueue.WaitingMax
                ? Busy
                : await Bans.WaitUntilLoadedAsync(Tracker, mayActFirst: true, aborted).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (aborted.IsCancellationRequested)
        {
            return Refusal.ConnectionClosed;
        }
        finally
        {
            Interlocked.Decrement(ref _waitingForBans);
        }
    }

    // Waits between two batches until the thread pool's queue is empty, within RoundMin and RoundMax. Timing a work item would not show
    // the load, because socket events wait in a queue of their own, which is a single work item however long it is.
    private async Task NextRoundAsync()
    {
        var time = Tracker.SystemClock;
        var began = time.GetTimestamp();
        await Task.Delay(RoundMin, time).ConfigureAwait(false);
        await Task.Yield();
        while (Tracker.Load.HasQueuedWork && time.GetElapsedTime(began) < RoundMax)
        {
            await Task.Delay(RoundMin / 4, time).ConfigureAwait(false);
            await Task.Yield();
        }

        if (Admission.HasWaiting)
            Tracker.HoldForAdmission();
    }
}
