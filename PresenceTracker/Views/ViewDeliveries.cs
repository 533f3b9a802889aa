namespace PresenceTracker.Views;

/// <summary>Collects changes for many viewers. Equal changes become one object, so that they are encoded once. Not thread-safe.</summary>
internal sealed class ViewDeliveries
{
    // Writing to one client takes about ten microseconds. From this many on, the writes run in parallel.
    private const int ParallelViewersMin = 100;

    // Examining this many rows of a word index takes about as long as one write.
    private const int RowsPerWrite = 200;

    private readonly HashSet<ViewChange> _distinct = new(ViewChange.ByContent);

    public List<(Viewer Viewer, ViewChange Change)> All { get; } = [];

    /// <summary>The rows that searches have examined for these changes, even if they found none.</summary>
    public long ExaminedRows { get; set; }

    /// <summary>The work of computing and delivering the changes, as a number of writes to clients.</summary>
    public int Cost => All.Count + (int)(ExaminedRows / RowsPerWrite);

    /// <summary>The keys whose presences are delivered. A key can appear more than once.</summary>
    public IEnumerable<string> DeliveredKeys => _distinct.SelectMany(change => change.SetRows).Select(row => row.Key);

    /// <summary>Returns the one instance of all changes with this content.</summary>
    public ViewChange Intern(ViewChange change)
    {
        if (_distinct.TryGetValue(change, out var shared))
            return shared;

        _distinct.Add(change);
        return change;
    }

    /// <param name="change">From <see cref="Intern"/>. An empty one is dropped, because it could reveal a hidden key's activity.</param>
    public void Add(Viewer viewer, ViewChange change)
    {
        if (!change.IsEmpty)
            All.Add((viewer, change));
    }

    /// <summary>Attaches the application's extra fields for each key. Call it after the last <see cref="Intern"/>.</summary>
    public void SetFields(IReadOnlyDictionary<string, Meta> fields)
    {
        if (fields.Count == 0)
            return;

        foreach (var change in _distinct)
        {
            foreach (ref var row in change.Rows.AsSpan())
                row = row with { Fields = fields.GetValueOrDefault(row.Key) };
        }
    }

    public void Enqueue() => All.ForEach(static delivery => delivery.Viewer.AddChange(delivery.Change));

    /// <summary>Lets the viewers write to their clients. Call it after <see cref="Enqueue"/>, outside any shared lock.</summary>
    public void Notify()
    {
        if (All.Count >= ParallelViewersMin)
            Parallel.ForEach(All, static delivery => delivery.Viewer.OnChanged());
        else
            All.ForEach(static delivery => delivery.Viewer.OnChanged());
    }
}
