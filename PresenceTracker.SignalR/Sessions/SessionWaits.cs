namespace PresenceTracker.SignalR.Sessions;

/// <summary>Counts a session's calls and rechecks that are waiting for the authorizer or for a presence limit. Thread-safe.</summary>
internal sealed class SessionWaits
{
    private TaskCompletionSource? _began;
    private int _count;

    /// <summary>Completes once any of them waits. The only caller, a socket's read loop, then goes on to the client's next frame.</summary>
    public Task WhenAny()
    {
        var began = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _began, began);
        return Volatile.Read(ref _count) > 0 ? Task.CompletedTask : began.Task;
    }

    /// <summary>Counts the work as a wait until it completes.</summary>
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
