namespace PresenceTracker.Protocol.Removals;

/// <summary>The latest removals that this node sends, numbered from 1, up to a number and an age.</summary>
internal sealed class RemovalLog(int max, TimeSpan keptFor)
{
    private readonly LookupTable<ulong, (RemovalCall Record, MonotonicTime AddedAt)> _records = new();

    /// <summary>The number of the oldest record; above <see cref="Last"/> if there is none.</summary>
    public ulong First { get; private set; } = 1;

    public ulong Last { get; private set; }

    /// <summary>Whether the next record displaces the oldest.</summary>
    public bool IsFull => _records.Count >= max;

    public int Room => max - _records.Count;

    /// <returns>The record's number.</returns>
    public ulong Add(RemovalCall record, MonotonicTime now)
    {
        if (IsFull)
            _records.Remove(First++);
        _records[++Last] = (record, now);
        return Last;
    }

    public void ForgetExpired(MonotonicTime now)
    {
        while (_records.TryGet(First, out var oldest) && now - oldest.AddedAt >= keptFor)
            _records.Remove(First++);
    }

    /// <summary>Returns the records after this number that fit into one message.</summary>
    public List<(ulong Number, RemovalCall Record)> After(ulong number, int bytesMax)
    {
        List<(ulong, RemovalCall)> records = [];
        number = Math.Max(number + 1, First);
        while (records.Count < RemovalMessage.RecordsMax && _records.TryGet(number, out var next))
        {
            if ((bytesMax -= next.Record.EncodedBytesMax) < 0)
                break;
            records.Add((number++, next.Record));
        }

        return records;
    }
}
