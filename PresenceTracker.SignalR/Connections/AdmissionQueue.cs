namespace PresenceTracker.SignalR.Connections;

/// <summary>
/// Admits new connections in order, a few per round, so that a reconnect storm leaves CPU time for connected clients. A round lasts longer
/// while the thread pool has queued work. Thread-safe.
/// </summary>
/// <param name="nextRound">Completes when the node can take on more connections.</param>
internal sealed class AdmissionQueue(int perRound, Func<Task> nextRound, TimeProvider time)
{
    public const int Burst = 100;
    public const int WaitingMax = 10_000;

    // Phoenix clients give up after 10 s, and SignalR clients after 15 s.
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(9);

    private readonly Queue<Waiter> _waiting = new();
    private int _permits = Burst;
    private bool _isRefilling;

    public bool HasWaiting
    {
        get
        {
            lock (_waiting)
                return _waiting.Count > 0;
        }
    }

    /// <returns>False if the queue is full, the wait was too long or the client has gone.</returns>
    public ValueTask<bool> EnterAsync(CancellationToken aborted)
    {
        lock (_waiting)
        {
            if (!_isRefilling && _permits <= Burst / 2)
            {
                _isRefilling = true;
                ThreadPool.UnsafeQueueUserWorkItem(static queue => _ = queue.RefillAsync(), this, preferLocal: false);
            }

            if (_permits > 0)
            {
                _permits--;
                return new(true);
            }

            if (_waiting.Count >= WaitingMax)
                return new(false);

            var waiter = new Waiter(new(TaskCreationOptions.RunContinuationsAsynchronously), time.GetTimestamp(), aborted);
            _waiting.Enqueue(waiter);
            return new(waiter.Admitted.Task);
        }
    }

    private async Task RefillAsync()
    {
        do await nextRound().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (RunRound());
    }

    /// <returns>Whether another round is needed.</returns>
    private bool RunRound()
    {
        lock (_waiting)
        {
            _permits = Math.Min(Burst, _permits + perRound);
            while (_permits > 0 && _waiting.TryDequeue(out var waiter))
            {
                var isAdmitted = !waiter.Aborted.IsCancellationRequested && time.GetElapsedTime(waiter.Since) < WaitMax;
                if (isAdmitted)
                    _permits--;
                waiter.Admitted.SetResult(isAdmitted);
            }

            return _isRefilling = _permits < Burst;
        }
    }

    private readonly record struct Waiter(TaskCompletionSource<bool> Admitted, long Since, CancellationToken Aborted);
}
