using static PresenceTracker.Protocol.Reporting.ReporterTable;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Checks whether all reporters (the nodes that send events to one webhook or handler) know the same reporters and cluster members. Each
/// publishes a checksum of both sets, its <em>view</em>. While the views agree, <see cref="Stability"/> advances the <em>stable time</em>,
/// up to which every reporter has seen every change.
/// </summary>
internal sealed class ViewComparison(ReportingClock clock, MemberHistory members, Stability stability, ReporterTable reporters)
{
    /// <summary>Whether a reporter that started before this node (it has no <c>JoinedAt</c>) has ever had the same view.</summary>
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
            HasAgreedWithOlder |= reporter.JoinedAt is null && HasOurView(reporter.Status, listed);

            // A new reporter skips the changes that it received before it started, so it cannot be relied on to send those. This node
            // has them all (is caught up) once the stable time reaches the moment when it began to assign events to that reporter.
            if (reporter.ActiveSince <= stability.Time)
                reporter.CaughtUpSince ??= clock.Now;
        }
    }

    // A checksum is the XOR of process ids. The table and the member history omit this node, but the other reporters count it.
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

        // Release 0.2.0 publishes no view, so it counts as one that has not noticed this node.
        var lacksOnlyThisNode =
            older.View is null
            || older.View == ViewOf(listed, selfAsReporter: false, selfAsMember: true)
            || older.View == ViewOf(listed, selfAsReporter: false, selfAsMember: false);

        // The receiver orders events by time, so reporters must also agree on the clock. The older one has not adjusted to ours yet.
        var isClockBehind = clock.UnixNow - older.Clock > ReportingClock.ToleranceMilliseconds;
        return lacksOnlyThisNode && !isClockBehind;
    }
}
