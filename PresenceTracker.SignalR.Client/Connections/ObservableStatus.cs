namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>A status and its error, with a change event. Read and set under the client's lock.</summary>
internal sealed class ObservableStatus<TStatus, TError>(EventQueue events)
    where TStatus : struct, Enum
    where TError : Exception
{
    public event Action<TStatus>? Changed;

    public TStatus Status { get; private set; }

    public TError? Error { get; private set; }

    public void Set(TStatus status, TError? error)
    {
        if (EqualityComparer<TStatus>.Default.Equals(status, Status) && error == Error)
            return;

        (Status, Error) = (status, error);
        if (Changed is not null)
            events.Enqueue(() => events.Invoke(Changed, handler => handler(status)), mergeKey: this);
    }
}
