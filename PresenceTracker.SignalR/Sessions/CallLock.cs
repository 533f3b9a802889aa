namespace PresenceTracker.SignalR.Sessions;

/// <summary>Runs the calls of one connection one at a time, until the connection ends. Thread-safe.</summary>
internal sealed class CallLock
{
    private readonly SemaphoreSlim _lock = new(1, 1);
    private bool _isEnded;

    /// <exception cref="PresenceRefusedException">The connection has ended.</exception>
    public async Task<T> RunAsync<T>(Func<Task<T>> call)
    {
        await _lock.WaitAsync();
        try
        {
            return _isEnded ? throw Refusal.ConnectionClosed.ToException() : await call();
        }
        finally
        {
            _lock.Release();
        }
    }

    /// <summary>Runs <paramref name="last"/> after the calls in progress. Later calls are rejected.</summary>
    public async Task EndAsync(Func<Task> last)
    {
        await _lock.WaitAsync();
        _isEnded = true;
        try
        {
            await last();
        }
        finally
        {
            _lock.Release();
        }
    }
}
