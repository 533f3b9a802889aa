namespace PresenceTracker.Protocol.Removals;

/// <summary>The latest removals that this node has applied, to pass them on if their sender is lost, and to skip repeats.</summary>
internal sealed class RemovalCopies(LeaseClock clock, int max)
{
    private readonly Queue<Copy> _inOrder = [];
    private readonly LookupTable<(RemovalFilter, RemovalAction, long), bool> _known = new();

    /// <summary>The oldest comes first.</summary>
    public IEnumerable<RemovalCall> All => _inOrder.Select(copy => copy.Record);

    /// <param name="from">Null if this node sends the removal itself.</param>
    /// <returns>False if it is known already.</returns>
    public bool TryAdd(RemovalCall record, RemovalPeer? from)
    {
        var now = clock.Next();
        while (_inOrder.TryPeek(out var oldest) && now - oldest.AddedAt >= RemovalsPart.KeptFor)
            _known.Remove(_inOrder.Dequeue().Id);

        var id = (record.Filter, record.Action, record.Began.Ticks);
        if (_known.Contains(id))
            return false;

        if (_inOrder.Count >= max)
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

    private sealed record Copy((RemovalFilter, RemovalAction, long) Id, RemovalCall Record, LeaseStamp AddedAt)
    {
        public RemovalPeer? From { get; set; }
    }
}
