namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// The latest joins and leaves that this node has sent to a webhook or handler. One is unstable until the other sending nodes (reporters)
/// are known to have seen it. A stopping node publishes their hashes, so that they can find what they missed (<see cref="HandoverCheck"/>).
/// </summary>
internal sealed class UnstableReports(ReportingClock clock)
{
    // The most hashes that fit into the 4 KiB meta in which they are published. The latest ones are kept, because a link delivers in
    // order and so loses only the last changes when a node stops.
    private const int CountMax = 200;

    private readonly Queue<(ReportFingerprint Report, NodeId Node, long At, MonotonicTime AddedAt)> _reports = [];

    public void Add(KeyEvent report)
    {
        // Only an event that may be a key's (user's) first join or last leave affects who is reported as online.
        if (!report.MayChangeKey)
            return;

        if (_reports.Count == CountMax)
            _reports.Dequeue();
        _reports.Enqueue((ReportFingerprint.Of(report), report.Presence.Node, report.At, clock.Now));
    }

    /// <summary>Encodes the last report of each key.</summary>
    public string Encode(Stability stability, MemberHistory members, ReporterTable reporters)
    {
        SortedDictionary<ulong, ReportFingerprint> last = [];
        var lastReporterJoinedAt = reporters.Listed.Max(reporter => reporter.JoinedAt);
        var unstable = _reports.Where(entry => !stability.IsStableThrough(entry.AddedAt));

        // Flags the reports that a newer reporter may lack although nothing was lost: those from before it joined, and those about an
        // ended node. Such a node's presences stay listed for their leave grace, but never on a node that joins later.
        foreach (var (report, node, _, addedAt) in unstable.OrderBy(entry => entry.At))
            last[report.Key] = report with { MayPredateReporter = addedAt <= lastReporterJoinedAt || members.HasEnded(node) };
        return ReportFingerprint.Encode([.. last.Values]);
    }
}
