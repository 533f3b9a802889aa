using System.Collections.Concurrent;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>Indexes this node's connections by group name or user id. Thread-safe; reads are lock-free.</summary>
internal sealed class ConnectionSets
{
    private readonly ConcurrentDictionary<string, ConcurrentDictionary<string, BackplaneClient>> _byName = new(StringComparer.Ordinal);

    public void Add(string name, BackplaneClient client)
    {
        lock (_byName)
        {
            _byName.GetOrAdd(name, _ => new(StringComparer.Ordinal))[client.Connection.ConnectionId] = client;
        }
    }

    public void Remove(string name, BackplaneClient client)
    {
        lock (_byName)
        {
            if (_byName.TryGetValue(name, out var set) && set.TryRemove(client.Connection.ConnectionId, out _) && set.IsEmpty)
            {
                _byName.TryRemove(name, out _);
            }
        }
    }

    public IEnumerable<BackplaneClient> Of(string name) => _byName.TryGetValue(name, out var set) ? set.Select(entry => entry.Value) : [];
}
