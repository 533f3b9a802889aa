namespace PresenceTracker.Protocol.Leases;

/// <summary>The latest end of each lease that has recently ended, up to a number and an age.</summary>
internal sealed class EndedLeases(int max, TimeSpan keptFor)
{
    private readonly Queue<(LeaseEnd End, MonotonicTime AddedAt, ReplicaId? Holder)> _inOrder = [];
    private readonly LookupTable<PresenceId, LeaseStamp> _latest = new();

    /// <summary>Whether no end is remembered. An expired end counts until the next call removes it.</summary>
    public bool IsEmpty => _latest.Count == 0;

    /// <summary>After it was lowered, each new end evicts two.</summary>
    public int Max { get; set; } = max;

    public IEnumerable<LeaseEnd> AddedSince(MonotonicTime since) =>
        _inOrder.Where(entry => entry.AddedAt >= since).Select(entry => entry.End).Where(IsLatest);

    /// <summary>Like the other overload, but only the ends that were added with a matching holder.</summary>
    public IEnumerable<LeaseEnd> AddedSince(MonotonicTime since, Func<ReplicaId, bool> matches) =>
        from entry in _inOrder
        where entry.AddedAt >= since && entry.Holder is { } holder && matches(holder) && IsLatest(entry.End)
        select entry.End;

    /// <summary>Remembers the end, unless the lease has a later one.</summary>
    /// <param name="holder">The replica in which the lease has ended, if that is another node's.</param>
    /// <returns>Whether another end had to be dropped early to make room.</returns>
    public bool Add(LeaseEnd end, MonotonicTime now, ReplicaId? holder = null)
    {
        if (EndOf(end.Id, now) >= end.At)
            return false;

        var isForgotten = _inOrder.Count >= Max && ForgetOldest();
        if (_inOrder.Count >= Max)
            isForgotten |= ForgetOldest();
        _inOrder.Enqueue((end, now, holder));
        _latest[end.Id] = end.At;
        return isForgotten;
    }

    public LeaseStamp? EndOf(PresenceId id, MonotonicTime now)
    {
        ForgetOlder(now);
        return _latest.TryGet(id, out var at) ? at : null;
    }

    private bool IsLatest(LeaseEnd end) => _latest.TryGet(end.Id, out var at) && at == end.At;

    private void ForgetOlder(MonotonicTime now)
    {
        while (_inOrder.TryPeek(out var oldest) && now - oldest.AddedAt >= keptFor)
        {
            ForgetOldest();
        }
    }

    private bool ForgetOldest() => _inOrder.Dequeue().End is var end && IsLatest(end) && _latest.Remove(end.Id);
}

/// <summary>The end of a lease. It applies to every copy that was last renewed before that time.</summary>
internal readonly record struct LeaseEnd(PresenceId Id, LeaseStamp At);
