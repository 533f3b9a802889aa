namespace PresenceTracker.Simulator.Reports;

/// <summary>Counts the faults and notable events that really occurred, to show what a run has covered.</summary>
internal sealed class CoverageCounters
{
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, long> Counts => _counts;

    public void Add(FaultKind kind) => Add(kind.ToString());

    public void Add(string name, long count = 1) => _counts[name] = _counts.GetValueOrDefault(name) + count;

    public void Add(CoverageCounters others)
    {
        foreach (var (name, count) in others._counts)
        {
            Add(name, count);
        }
    }

    public long Of(FaultKind kind) => Of(kind.ToString());

    public long Of(string name) => _counts.GetValueOrDefault(name);
}
