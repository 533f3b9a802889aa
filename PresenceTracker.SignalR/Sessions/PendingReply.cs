namespace PresenceTracker.SignalR.Sessions;

/// <summary>The result of a <see cref="SessionCall"/>.</summary>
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

/// <summary>A <see cref="RequestCall"/> with the code that the driver runs for it. Both functions can run more than once.</summary>
/// <param name="Authorize">Receives the slot's subscription, and throws to reject the request.</param>
/// <param name="Read">Receives the result of <paramref name="Authorize"/>, and runs when the hidden keys are current.</param>
internal sealed record SessionRequest(
    string? Topic,
    Func<Grant?, CancellationToken, Task<object?>> Authorize,
    Func<object?, CancellationToken, Task<object?>>? Read = null
) : RequestCall(Topic, Reads: Read is not null)
{
    /// <summary>A <see cref="Read"/> for a caller that reads by itself, after the reply.</summary>
    public static Task<object?> KeepResult(object? result, CancellationToken _) => Task.FromResult(result);
}
