namespace PresenceTracker.SignalR.Sessions;

/// <summary>The result of a client's <see cref="SessionCall"/>, and the state that lasts if the session repeats the call.</summary>
/// <param name="onSuccess">Maps the result, before any later effect of the session. Must not block or throw.</param>
internal sealed class PendingReply(Func<object?, object?>? onSuccess = null)
    : TaskCompletionSource<object?>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    /// <summary>The caller's ambient state, which the authorizer sees.</summary>
    public ExecutionContext? Context { get; } = ExecutionContext.Capture();

    /// <summary>Whether the rate limit has counted the call. A repeated attempt is free.</summary>
    public bool IsCounted { get; set; }

    public void Complete(object? result, Exception? error)
    {
        if (error is null)
            SetResult(onSuccess is null ? result : onSuccess(result));
        else
            SetException(error);
    }
}
