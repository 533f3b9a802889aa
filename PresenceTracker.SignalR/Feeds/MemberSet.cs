namespace PresenceTracker.SignalR.Feeds;

/// <summary>A thread-safe set of a topic's subscribers. Every send visits all of them, so they are also cached as an array.</summary>
internal sealed class MemberSet<T>
    where T : class
{
    private readonly HashSet<T> _members = [];
    private volatile T[]? _all;

    public T[] All
    {
        get
        {
            if (_all is { } all)
                return all;

            lock (_members)
                return _all ??= [.. _members];
        }
    }

    public void Add(T member)
    {
        lock (_members)
        {
            if (_members.Add(member))
                _all = null;
        }
    }

    public bool Remove(T member)
    {
        lock (_members)
        {
            if (!_members.Remove(member))
                return false;

            _all = null;
            return true;
        }
    }
}
