namespace PresenceTracker.Protocol.Removals;

/// <summary>The latest removals that this node has applied, to pass them on if their sender is lost, and to skip repeats.</summary>
internal sealed class RemovalCopies(LeaseClock clock)
{
    private readonly Queue<Copy> _inOrder = [];
    private readonly LookupTable<(RemovalFilter, bool, long), bool> _known = new();

    /// <param name="from">Null if this node sends the removal itself.</param>
    /// <returns>False if it is known already.</returns>
    public bool TryAdd(RemovalCall record, RemovalPeer? from)
    {
        var id = (record.Filter, record.Disconnects, record.Began.Ticks);
        if (_known.Contains(id))
            return false;

        var now = clock.Next();
        while (
            _inOrder.TryPeek(out var oldest) && (_inOrder.Count >= RemovalsPart.RecordsMax || now - oldest.AddedAt >= RemovalsPart.KeptFor)
        )
            _known.Remove(_inOrder.Dequeue().Id);
        _known[id] = true;
        _inOrder.Enqueue(new Copy(id, record, now) { From = from });
        return true;
    }

    /// <summary>Returns the removals whose sender is down or gone, and that this node must send from now on, each once.</summary>
    /// <param name="isHeir">Whether this node takes over a removal that it has received at that time.</param>
    public List<RemovalCall> TakeOrphans(Func<LeaseStamp, bool> isHeir)
    {
        var expired = clock.Next() - RemovalsPart.KeptFor;
        var orphans = _inOrder.Where(copy => copy.From is { IsDown: true } && copy.Record.Began > expired && isHeir(copy.AddedAt)).ToList();
        orphans.ForEach(copy => copy.From = null);
        return orphans.ConvertAll(copy => copy.Record);
    }

    private sealed record Copy((RemovalFilter, bool, long) Id, RemovalCall Record, LeaseStamp AddedAt)
    {
        public RemovalPeer? From { get; set; }
    }
}
