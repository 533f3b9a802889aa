namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// A memory limit shared by holders such as uploads. It evicts the oldest, so that stalled clients cannot keep others out. Thread-safe.
/// </summary>
internal sealed class EvictingPool(long bytesMax)
{
    private readonly OrderedDictionary<Action, long> _oldestFirst = [];

    public long Bytes { get; private set; }

    /// <param name="evict">Identifies the holder, and makes it free its memory.</param>
    /// <param name="bytes">The holder's new size; 0 to remove it.</param>
    public void Set(Action evict, long bytes)
    {
        Action? evicted = null;
        lock (_oldestFirst)
        {
            Bytes += bytes - _oldestFirst.GetValueOrDefault(evict);
            _oldestFirst[evict] = bytes;
            if (bytes == 0)
                _oldestFirst.Remove(evict);

            // The last remaining holder is never evicted, even if it exceeds the limit alone.
            while (Bytes > bytesMax && _oldestFirst.Count > 1)
            {
                var (oldest, size) = _oldestFirst.GetAt(0);
                _oldestFirst.RemoveAt(0);
                (Bytes, evicted) = (Bytes - size, evicted + oldest);
            }
        }

        evicted?.Invoke();
    }
}
