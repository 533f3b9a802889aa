namespace PresenceTracker.Threading;

/// <summary>
/// Keeps the calls that a node gets before it has started, and then starts them in call order. Calls that each awaited the start would
/// resume in any order. Thread-safe.
/// </summary>
/// <param name="started">Returns the task to wait for. If it fails, the calls start too, and find that the node has stopped.</param>
/// <param name="costMax">The total cost of the waiting calls from which further calls are rejected.</param>
/// <param name="reject">Returns the error for a rejected call.</param>
internal sealed class StartupQueue(Func<Task> started, long costMax, Func<Exception> reject)
{
    private readonly Lock _gate = new();
    private Queue<(Action Start, int Cost)> _waiting = [];
    private HashSet<string> _owners = [];
    private long _cost;
    private volatile bool _hasCalls;

    /// <summary>Whether a call can bypass the queue without overtaking an earlier one.</summary>
    public bool IsOpen => started().IsCompleted && !_hasCalls;

    /// <param name="owners">The owners that the call writes for: see <see cref="EnqueueCleanup"/>.</param>
    public Task<T> Enqueue<T>(Func<Task<T>> call, int cost = 1, IEnumerable<string>? owners = null)
    {
        lock (_gate)
        {
            if (_cost < costMax)
            {
                _owners.UnionWith(owners ?? []);
                return Add(call, cost);
            }
        }

        return Task.FromException<T>(reject());
    }

    /// <summary>
    /// Queues a call that ends an owner's presences. It is never rejected, because they would then stay forever. To bound the queue, it is
    /// skipped if the owner has not written since its last cleanup.
    /// </summary>
    public Task EnqueueCleanup<T>(string owner, Func<Task<T>> call)
    {
        lock (_gate)
            return _owners.Remove(owner) || started().IsCompleted ? Add(call, cost: 0) : Task.CompletedTask;
    }

    /// <summary>Completes when the calls that are now in the queue have been started.</summary>
    public Task FlushAsync()
    {
        lock (_gate)
            return _hasCalls ? Add(() => Task.FromResult(true), cost: 0) : Task.CompletedTask;
    }

    private Task<T> Add<T>(Func<Task<T>> call, int cost)
    {
        var deferred = new DeferredCall<T>(call);
        _waiting.Enqueue((deferred.Start, cost));
        _cost += cost;
        if (!_hasCalls)
        {
            _hasCalls = true;
            _ = DrainAsync();
        }

        return deferred.Result;
    }

    private async Task DrainAsync()
    {
        await started().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);

        // Outside the lock, because a message runs the application's handlers.
        while (TakeNext() is { } start)
            start();
    }

    private Action? TakeNext()
    {
        lock (_gate)
        {
            if (_waiting.TryDequeue(out var next))
            {
                _cost -= next.Cost;
                return next.Start;
            }

            (_waiting, _owners, _hasCalls) = ([], [], false);
            return null;
        }
    }
}
