using PresenceTracker.Subscriptions;

namespace PresenceTracker.Actors;

/// <summary>
/// Records the phases that a node has entered. In order, they are Synced, Ready, Stopping, Draining, Closing, Withdrawn, Stopped, Leaving
/// and Terminated. docs/internals/architecture.md has the diagram. Thread-safe.
/// </summary>
/// <remarks>A node can skip phases, and the rules of a phase apply in all later ones. So each has a signal that is never reset.</remarks>
internal sealed class NodeLifecycle
{
    private readonly TaskCompletionSource _synced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _withdrawn = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _terminated = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _terminationCallbacks = new();
    private readonly List<Task> _readyPrerequisites = [];
    private readonly TimeProvider _clock;

    // Created once, because every write calls WhenTerminated.
    private readonly Action<object?> _reportTermination;
    private Func<TrackerStoppedException>? _createFailure;
    private bool _isLeaving;

    public NodeLifecycle(TimeProvider clock)
    {
        _clock = clock;
        ReadDeadline = new ReadDeadline(clock);
        _reportTermination = callback => ((Action<Exception>)callback!)(CreateException());
    }

    /// <summary>The node has caught up with its peers. Fails if the node terminates first.</summary>
    public Task Synced => _synced.Task;

    /// <summary>The listeners that must miss nothing have subscribed. Fails if the node is <see cref="Stopped"/> first.</summary>
    public Task Ready => _ready.Task;

    /// <summary>A graceful shutdown has begun.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>The endpoints have begun to move their clients to other nodes.</summary>
    public bool IsDraining { get; private set; }

    /// <summary>The host has canceled <c>ApplicationStopping</c>, which closes the client connections.</summary>
    public bool IsClosing => Host is { Started.IsCancellationRequested: true };

    /// <summary>Other nodes no longer list this node's presences, while it waits for the application's work.</summary>
    public Task Withdrawn => _withdrawn.Task;

    /// <summary>The application's waits have ended: at the <see cref="ReadDeadline"/>, or else with <see cref="Terminated"/>.</summary>
    public Task<string> Stopped => Terminated.IsCompleted ? Terminated : _stopped.Task;

    /// <summary>The node has begun to close its store, deliver its last messages and notify its peers.</summary>
    public bool IsLeaving => Volatile.Read(ref _isLeaving);

    /// <summary>The node's actors have ended. The result is the reason.</summary>
    public Task<string> Terminated => _terminated.Task;

    /// <summary>Whether the node terminated without being asked to. Final once <see cref="Terminated"/> has completed.</summary>
    public bool HasFailed => _createFailure is not null;

    public ReadDeadline ReadDeadline { get; }

    /// <summary>Null if the node does not run in a .NET host.</summary>
    public HostShutdown? Host { get; set; }

    /// <inheritdoc cref="TrackerStoppedException.HostClock"/>
    /// <remarks>Set before the node leaves.</remarks>
    public TimeProvider? HostClock { get; set; }

    /// <summary>Makes <see cref="Ready"/> wait until the task completes or fails. Has no effect if the node is already synced.</summary>
    public void DelayReady(Task prerequisite)
    {
        lock (_readyPrerequisites)
            _readyPrerequisites.Add(prerequisite);
    }

    /// <summary>Completes <see cref="Synced"/> at once, and <see cref="Ready"/> after the tasks that delay it.</summary>
    /// <returns>False if the node was already ready or stopped by then.</returns>
    public async Task<bool> TryEnterReadyAsync()
    {
        _synced.TrySetResult();
        Task prerequisites;
        lock (_readyPrerequisites)
            prerequisites = Task.WhenAll(_readyPrerequisites);
        await prerequisites.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _ready.TrySetResult();
    }

    /// <exception cref="AggregateException">Callbacks of <see cref="Stopping"/> have thrown.</exception>
    public void EnterStopping() => _stopping.Cancel();

    public void EnterDraining() => IsDraining = true;

    public void EnterWithdrawn()
    {
        ReadDeadline.Start();
        _ = EnterStoppedAtDeadlineAsync();
        _withdrawn.TrySetResult();
    }

    /// <returns>False if the node is already leaving, or has terminated.</returns>
    public bool TryEnterLeaving() => !Interlocked.Exchange(ref _isLeaving, true) && !Terminated.IsCompleted;

    /// <summary>Fails all pending calls. Call it only once.</summary>
    /// <param name="createFailure">Null for a requested shutdown.</param>
    public void EnterTerminated(Func<TrackerStoppedException>? createFailure)
    {
        _createFailure = createFailure;
        var exception = CreateException();
        Fail(_synced, exception);
        Fail(_ready, exception);
        _terminated.SetResult(exception.Reason);
        _stopped.TrySetResult(exception.Reason);
        _terminationCallbacks.Cancel();
    }

    /// <inheritdoc cref="INodeContext.WhenTerminated"/>
    public CancellationTokenRegistration WhenTerminated(Action<Exception> callback) =>
        _terminationCallbacks.Token.UnsafeRegister(_reportTermination, callback);

    /// <exception cref="TrackerStoppedException">The node has terminated.</exception>
    public void ThrowIfTerminated()
    {
        if (Terminated.IsCompleted)
            throw CreateException();
    }

    /// <summary>Explains the termination. Each caller gets a new exception, because a rethrown one accumulates stack traces.</summary>
    public TrackerStoppedException CreateException() =>
        _createFailure?.Invoke() ?? new(TrackerStoppedException.RequestedReason) { HostClock = HostClock };

    private async Task EnterStoppedAtDeadlineAsync()
    {
        await Task.Delay(ShutdownTimeouts.ReadGrace, _clock).ConfigureAwait(false);
        Fail(_ready, new TrackerStoppedException(TrackerStoppedException.RequestedReason));
        _stopped.TrySetResult(TrackerStoppedException.RequestedReason);
    }

    private static void Fail(TaskCompletionSource phase, Exception cause)
    {
        phase.TrySetException(cause);

        // Marks the exception as observed, because the task may never be awaited.
        _ = phase.Task.Exception;
    }
}
