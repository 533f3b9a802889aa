namespace PresenceTracker.Discovery;

/// <summary>The node addresses that were recently announced, by multicast or through Redis. Thread-safe.</summary>
/// <param name="retention">How long an address is remembered after its last announcement.</param>
internal sealed class AnnouncedNodes(int countMax, TimeSpan retention, TimeProvider clock)
{
    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, long> _announcedAt = new(StringComparer.Ordinal);

    /// <summary>Removes the expired addresses, and returns the others in ordinal order.</summary>
    public ImmutableArray<string> GetAddresses()
    {
        lock (_lock)
        {
            foreach (var (address, _) in _announcedAt.Where(announced => clock.GetElapsedTime(announced.Value) > retention).ToList())
            {
                _announcedAt.Remove(address);
            }

            return [.. _announcedAt.Keys];
        }
    }

    public bool Contains(string address)
    {
        lock (_lock)
            return _announcedAt.TryGetValue(address, out var at) && clock.GetElapsedTime(at) <= retention;
    }

    public void Remove(string address)
    {
        lock (_lock)
            _announcedAt.Remove(address);
    }

    /// <returns>Whether the address is new, or null if it was dropped because the table is full.</returns>
    public bool? Record(string address)
    {
        lock (_lock)
        {
            var isNew = !_announcedAt.ContainsKey(address);
            if (isNew && _announcedAt.Count >= countMax)
            {
                return null;
            }

            _announcedAt[address] = clock.GetTimestamp();
            return isNew;
        }
    }
}
