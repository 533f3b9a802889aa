namespace PresenceTracker.Protocol.Node;

/// <summary>The leases of this node, grouped by expiry time, because those tracked or renewed together usually expire together.</summary>
internal sealed class LeaseDeadlines
{
    private readonly SortedDictionary<MonotonicTime, LeaseDeadline> _byTime = [];

    /// <summary>When the first lease expires; null if there are no leases.</summary>
    public MonotonicTime? Next { get; private set; }

    /// <summary>Sets the deadline of the presence, replacing any earlier one.</summary>
    public void Set(OwnedPresence owned, MonotonicTime at)
    {
        Remove(owned);
        if (!_byTime.TryGetValue(at, out var deadline))
        {
            _byTime[at] = deadline = new LeaseDeadline(at, Leases: new(capacity: 1));
            if (!(Next <= at))
                Next = at;
        }

        owned.Deadline = deadline;
        owned.DeadlineIndex = deadline.Leases.Count;
        deadline.Leases.Add(owned);
    }

    public void Remove(OwnedPresence owned)
    {
        if (owned.Deadline is not { } deadline)
            return;

        // The last lease in the list fills the gap.
        var leases = deadline.Leases;
        var last = leases[^1];
        leases[owned.DeadlineIndex] = last;
        last.DeadlineIndex = owned.DeadlineIndex;
        leases.RemoveAt(leases.Count - 1);
        owned.Deadline = null;
        if (leases.Count == 0)
            Remove(deadline);
    }

    /// <summary>Removes and returns the expired leases. The shard decides whether their presences end.</summary>
    public List<PresenceId> TakeExpired(MonotonicTime now)
    {
        List<PresenceId> expired = [];
        while (Next <= now)
        {
            var deadline = _byTime[Next.Value];
            foreach (var owned in deadline.Leases)
            {
                owned.Deadline = null;
                expired.Add(owned.Presence.Id);
            }

            Remove(deadline);
        }

        return expired;
    }

    private void Remove(LeaseDeadline deadline)
    {
        _byTime.Remove(deadline.At);
        if (Next == deadline.At)
            Next = _byTime.Count == 0 ? null : _byTime.Keys.First();
    }
}

/// <summary>Leases that expire at the same time.</summary>
internal sealed record LeaseDeadline(MonotonicTime At, List<OwnedPresence> Leases);
