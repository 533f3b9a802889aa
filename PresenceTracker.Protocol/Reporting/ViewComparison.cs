using static PresenceTracker.Protocol.Reporting.ReporterTable;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Checks whether the reporters (the nodes that send events to one webhook or handler) see the same cluster. Each publishes its
/// <em>view</em>: a checksum of the reporters and cluster members that it knows. While the views agree, <see cref="Stability"/> advances
/// the <em>stable time</em>: every reporter has received all that any had received by then. An <em>older</em> reporter started before this
/// node. Until one has had our view, they may know of a failed node that this node has never met.
/// </summary>
internal sealed class ViewComparison(ReportingClock clock, MemberHistory members, Stability stability, ReporterTable reporters)
{
    /// <summary>If this is still false when the last older reporter stops gracefully, the webhook or handler is sent a reset.</summary>
    public bool HasAgreedWithOlder { get; private set; }

    /// <summary>Compares our view with those of the listed (running) reporters. Call <see cref="MemberHistory.Update"/> first.</summary>
    public void Compare()
    {
        var listed = reporters.Listed.ToList();
        stability.Advance(ViewOf(listed, selfAsReporter: true, selfAsMember: true), listed.ConvertAll(other => other.Status), clock.Now);
        reporters.ForgetVanished(stability.Time);
        if (stability.IsAgreed)
            members.Agreed(clock.Now);
        foreach (var reporter in listed)
        {
            members.Registered(reporter.Node, reporter.Status, clock.Now);
            HasAgreedWithOlder |= reporter.IsOlder && HasOurView(reporter.Status, listed);
            reporter.CatchUp(stability.Time, clock.Now);
        }
    }

    // XORs the process ids of each set. Both omit this node; pass false to get the view of a reporter that has not noticed it yet.
    private ulong ViewOf(List<Reporter> listed, bool selfAsReporter, bool selfAsMember)
    {
        var self = ProcessOf(reporters.Self);
        var checksum = listed.Aggregate(selfAsReporter ? self : 0, (sum, reporter) => sum ^ ProcessOf(reporter.Node));
        return StableHash.Of(checksum, members.Checksum ^ (selfAsMember ? self : 0));
    }

    /// <summary>Whether an older reporter has this node's view, or differs only by not having noticed this node yet.</summary>
    private bool HasOurView(ReporterStatus older, List<Reporter> listed)
    {
        if (older.View == ViewOf(listed, selfAsReporter: true, selfAsMember: true))
            return true;

        var lacksOnlyThisNode =
            older.View == ViewOf(listed, selfAsReporter: false, selfAsMember: true)
            || older.View == ViewOf(listed, selfAsReporter: false, selfAsMember: false);

        // The webhook or handler orders events by time, so such a partial match does not count while the older one's clock is behind ours.
        var isClockBehind = clock.UnixNow - older.Clock > ReportingClock.ToleranceMilliseconds;
        return lacksOnlyThisNode && !isClockBehind;
    }
}
