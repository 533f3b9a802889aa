namespace PresenceTracker.Threading;

/// <summary>An asynchronous call that a queue starts later, in the execution context of its caller.</summary>
internal sealed class DeferredCall<T>
{
    private readonly ExecutionContext? _context = ExecutionContext.Capture();

    // The caller's continuation must not run inside the queue, where it would delay the later calls.
    private readonly TaskCompletionSource<Task<T>> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Func<Task<T>> _call;

    /// <param name="call">Must report errors through its task.</param>
    public DeferredCall(Func<Task<T>> call) => (_call, Result) = (call, GetResultAsync());

    public Task<T> Result { get; }

    public void Start()
    {
        if (_context is null)
            _started.SetResult(_call());
        else
            ExecutionContext.Run(_context, _ => _started.SetResult(_call()), state: null);
    }

    private async Task<T> GetResultAsync() => await (await _started.Task.ConfigureAwait(false)).ConfigureAwait(false);
}
