namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>A status and its error. Read and set under the client's lock.</summary>
/// <param name="changed">Returns the current handlers of the event that reports a change of either.</param>
internal sealed class ObservableStatus<TStatus, TError>(EventQueue events, Func<Action<TStatus>?> changed)
    where TStatus : struct, Enum
    where TError : Exception
{
    public TStatus Status { get; private set; }

    public TError? Error { get; private set; }

    public void Set(TStatus status, TError? error)
    {
        if (EqualityComparer<TStatus>.Default.Equals(status, Status) && error == Error)
            return;

        (Status, Error) = (status, error);
        if (changed() is not null)
            events.Enqueue(() => events.Invoke(changed(), handler => handler(status)), mergeKey: this);
    }
}
