namespace PresenceTracker.Storage;

/// <summary>The callers that wait for the next write to the store. They share its outcome: null, or the failure. Thread-safe.</summary>
internal sealed class FlushRequests
{
    private TaskCompletionSource<Exception?>? _waiting;

    public Task<Exception?> Add()
    {
        var created = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        return (Interlocked.CompareExchange(ref _waiting, created, null) ?? created).Task;
    }

    /// <summary>Hands the waiting callers to a write that is about to begin, which must set their outcome. Null if none waits.</summary>
    public TaskCompletionSource<Exception?>? Take() => Interlocked.Exchange(ref _waiting, null);

    /// <summary>Fails the waiting callers, because no write will follow.</summary>
    public void Close(Exception reason) => _waiting?.TrySetResult(reason);
}
