namespace PresenceTracker;

/// <summary>The names of the event handlers whose calls all fail, for the health check. Thread-safe.</summary>
internal sealed class HandlerOutages
{
    private ImmutableList<string> _names = [];

    public IReadOnlyList<string> Names => Volatile.Read(ref _names);

    public void Add(string name) => ImmutableInterlocked.Update(ref _names, names => names.Add(name));

    public void Remove(string name) => ImmutableInterlocked.Update(ref _names, names => names.Remove(name));
}
