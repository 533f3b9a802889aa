namespace PresenceTracker.Protocol.Leases;

/// <summary>
/// The leases that were recently ended through this node. A paused or disconnected holder misses the end and returns with the presence.
/// This node must then tell the holder about the end.
/// </summary>
/// <remarks>
/// The holder is the node that tracks the lease. The term is a counter that rises each time another node takes the lease over.
/// </remarks>
internal sealed class EndedLeases(int max, TimeSpan keptFor)
{
    private readonly Queue<LeaseEnd> _inOrder = [];

    // TermMax is the highest term that the end applies to. If the lease was tracked here again after the end, TermMax is the term of the
    // new lease.
    private readonly LookupTable<PresenceId, (MonotonicTime At, int TermMax)> _latest = new();

    /// <summary>Whether no end is remembered. An expired end counts until the next call removes it.</summary>
    public bool IsEmpty => _latest.Count == 0;

    /// <summary>Returns the leases with a remembered end, in the order of their latest ends.</summary>
    public IEnumerable<PresenceId> Ids(MonotonicTime now)
    {
        ForgetOlder(now);
        return _inOrder.Where(IsLatest).Select(end => end.Id);
    }

    /// <returns>Whether another end had to be dropped early to make room.</returns>
    public bool Add(LeaseEnd end)
    {
        ForgetOlder(end.At);
        var isForgotten = _inOrder.Count >= max && ForgetOldest();
        _inOrder.Enqueue(end);
        _latest[end.Id] = (end.At, int.MaxValue);
        return isForgotten;
    }

    /// <summary>
    /// Records that the lease was tracked again under this term. A holder with a higher term took over the new lease, so the end does not
    /// apply to it.
    /// </summary>
    public void TrackedAgain(PresenceId id, int term)
    {
        if (_latest.TryGet(id, out var latest))
            _latest[id] = latest with { TermMax = term };
    }

    /// <summary>Returns the latest end of the lease that applies to a presence with this term; null if none is remembered.</summary>
    public LeaseEnd? EndOf(PresenceId id, int term, MonotonicTime now)
    {
        ForgetOlder(now);
        return _latest.TryGet(id, out var latest) && term <= latest.TermMax ? new LeaseEnd(id, latest.At) : null;
    }

    /// <summary>Forgets the end, because the lease has been tracked or renewed since.</summary>
    /// <returns>Whether this was the latest remembered end of the lease.</returns>
    public bool Forget(LeaseEnd end) => IsLatest(end) && _latest.Remove(end.Id);

    private bool IsLatest(LeaseEnd end) => _latest.TryGet(end.Id, out var latest) && latest.At == end.At;

    private void ForgetOlder(MonotonicTime now)
    {
        while (_inOrder.TryPeek(out var oldest) && now - oldest.At >= keptFor)
        {
            ForgetOldest();
        }
    }

    private bool ForgetOldest() => Forget(_inOrder.Dequeue());
}

/// <summary>Notes that a lease was ended through this node.</summary>
/// <param name="At">When the shard handled the end: after the caller's request, and before the caller got the answer.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LeaseEnd(PresenceId Id, MonotonicTime At);
