namespace PresenceTracker.Owners;

/// <summary>
/// Reports a connection as lost when its token is canceled. The trackers keep no reference to it, so an owner that has ended costs no
/// memory. Thread-safe.
/// </summary>
internal sealed class ConnectionLifetime(string connectionId, CancellationToken token)
{
    // One entry for each tracker that the owner is used with.
    private readonly List<(Action<string> ReportLost, CancellationTokenRegistration Registration)> _watchers = new(capacity: 1);

    public CancellationToken Token => token;

    /// <summary>
    /// Makes sure that a report of the loss follows the writes that have been sent so far. Call it after each track call, because the token
    /// may have been canceled on another thread just before that was sent.
    /// </summary>
    public void Watch(Action<string> reportLost)
    {
        lock (_watchers)
        {
            if (token.IsCancellationRequested)
                reportLost(connectionId);
            else if (IndexOf(reportLost) < 0)
                _watchers.Add((reportLost, token.UnsafeRegister(report => ((Action<string>)report!)(connectionId), reportLost)));
        }
    }

    /// <summary>Unregisters from the token, which may outlive many owners.</summary>
    public void Unwatch(Action<string> reportLost)
    {
        lock (_watchers)
        {
            if (IndexOf(reportLost) is >= 0 and var index)
            {
                _watchers[index].Registration.Unregister();
                _watchers.RemoveAt(index);
            }
        }
    }

    private int IndexOf(Action<string> reportLost)
    {
        var index = _watchers.Count - 1;
        while (index >= 0 && _watchers[index].ReportLost != reportLost)
            index--;
        return index;
    }
}
