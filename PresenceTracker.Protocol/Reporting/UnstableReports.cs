namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// This node's latest reports of changes that may not have reached the other reporters. A stopping node publishes them for the
/// <see cref="HandoverCheck"/>.
/// </summary>
internal sealed class UnstableReports(ReportingClock clock)
{
    // The most that fit into a registration of 4 KiB. A link delivers in order, so the changes that it loses at a stop are the latest.
    private const int CountMax = 200;

    private readonly Queue<(ReportFingerprint Report, long At, MonotonicTime AddedAt)> _reports = [];

    public void Add(KeyEvent report)
    {
        if (!report.MayChangeKey)
            return;

        if (_reports.Count == CountMax)
            _reports.Dequeue();
        _reports.Enqueue((ReportFingerprint.Of(report), report.At, clock.Now));
    }

    /// <summary>Encodes the last report of each key.</summary>
    public string Encode(Stability stability)
    {
        SortedDictionary<ulong, ReportFingerprint> last = [];
        foreach (var (report, _, _) in _reports.Where(entry => !stability.Covers(entry.AddedAt)).OrderBy(entry => entry.At))
            last[report.Key] = report;
        return ReportFingerprint.Encode([.. last.Values]);
    }
}
