namespace PresenceTracker.SignalR.Feeds;

/// <summary>Holds the current hidden keys of one client, and notifies its subscriptions of a change. Thread-safe.</summary>
internal sealed class HiddenKeysSource
{
    private readonly Lock _gate = new();
    private volatile HiddenKeys? _current;
    private int _sequence;

    /// <summary>Raised on any thread after <see cref="Current"/> has changed. Handlers must not block or throw.</summary>
    public event Action? Changed;

    /// <summary>Returns the same object until the keys change.</summary>
    /// <exception cref="InvalidOperationException">The keys are not loaded, so nothing may be shown to the client yet.</exception>
    public HiddenKeys Current => _current ?? throw new InvalidOperationException("The client's hidden keys have not been loaded.");

    /// <param name="sequence">The number of the authorizer call. Calls can finish out of order, and an outdated result is ignored.</param>
    public void Set(HiddenKeys keys, int sequence)
    {
        lock (_gate)
        {
            if (sequence < _sequence)
                return;

            _sequence = sequence;
            if (_current?.SetEquals(keys) == true)
                return;

            _current = keys;
        }

        Changed?.Invoke();
    }
}
