namespace PresenceTracker.SignalR.Sessions;

/// <summary>Shows whether a session is waiting for the authorizer or for a limit, so that a socket can read ahead. Thread-safe.</summary>
internal sealed class SessionWaits
{
    private TaskCompletionSource? _began;
    private int _count;

    /// <summary>Completes when a wait is in progress. For one caller at a time.</summary>
    public Task WhenAny()
    {
        var began = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _began, began);
        return Volatile.Read(ref _count) > 0 ? Task.CompletedTask : began.Task;
    }

    public ValueTask<T> On<T>(ValueTask<T> work) => work.IsCompleted ? work : CountAsync(work);

    private async ValueTask<T> CountAsync<T>(ValueTask<T> work)
    {
        Interlocked.Increment(ref _count);
        Interlocked.Exchange(ref _began, null)?.SetResult();
        try
        {
            return await work.ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }
}
