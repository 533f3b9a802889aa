namespace PresenceTracker.Simulator.Reports;

/// <summary>Counts the faults and notable events that really occurred, to show what a run has covered.</summary>
internal sealed class Marks
{
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, long> Counts => _counts;

    public void Add(FaultKind kind) => Add(kind.ToString());

    public void Add(string what, long count = 1) => _counts[what] = _counts.GetValueOrDefault(what) + count;

    public void Add(Marks others)
    {
        foreach (var (what, count) in others._counts)
        {
            Add(what, count);
        }
    }

    public long Of(FaultKind kind) => Of(kind.ToString());

    public long Of(string what) => _counts.GetValueOrDefault(what);
}
