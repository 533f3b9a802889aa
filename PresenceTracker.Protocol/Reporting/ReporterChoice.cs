using PresenceTracker.Protocol.Node;
using static PresenceTracker.Protocol.Reporting.ReporterTable;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Decides which reporter sends an event. A reporter is a node that sends presence events to a shared webhook or handler. The owner of the
/// topic normally does. But while reporters start and stop, the owner may never see the event, and another one must send it.
/// </summary>
/// <remarks>In all parameters and results, a null reporter stands for this node.</remarks>
internal sealed class ReporterChoice(
    ReportingOptions options,
    MemberHistory members,
    Stability stability,
    ReporterTable reporters,
    RecoveryWindows recovery
)
{
    /// <summary>Returns the topic's owner, or the next in rank if the owner may never see the event.</summary>
    public Reporter? ReporterOf(KeyEvent seen, Reporter? owner, MonotonicTime now) =>
        owner is null || IsSureToSee(owner, seen, now) ? owner : FirstReporterSureToSee(seen, now);

    /// <summary>Returns the highest-ranked reporter that is sure to see the event.</summary>
    public Reporter? FirstReporterSureToSee(KeyEvent seen, MonotonicTime seenAt) =>
        reporters.Choose(seen.Presence.Topic, reporter => IsSureToSee(reporter, seen, seenAt));

    /// <summary>Whether another node may report the event too, given that this node does.</summary>
    /// <param name="before">The topic before the event.</param>
    public bool MayOthersReport(KeyEvent seen, TopicView before, Reporter? owner)
    {
        if (owner is not null || !stability.IsAgreed || reporters.RecentlyVanished.Any(vanished => MayHaveSent(vanished, seen)))
            return true;

        // The older reporters still report the presences that are older than this node.
        var startSecond = reporters.StartedAtUnix / 1000;
        return !stability.IsStableThrough(reporters.StartedAt + options.ReplicationLagMax)
            && reporters.Listed.Any()
            && before.GetByKey(seen.Presence.Key).Append(seen.Presence).Any(presence => presence.SinceUnixSeconds < startSecond);
    }

    /// <summary>
    /// The last changes on a stopping node may never reach the other reporters, which then could not report the matching leaves. So a
    /// stopping node reports no changes of its own presences, and no replacements, which those may have caused. After it has stopped, the
    /// others report the changes that did reach them.
    /// </summary>
    /// <returns>A reporter that stays; null if this node must decide as usual.</returns>
    public Reporter? SuccessorFor(KeyEvent seen) =>
        reporters.IsStopping
        && (ProcessOf(seen.Presence.Node) == ProcessOf(reporters.Self) || seen.Change.LeaveReason == LeaveReason.Replaced)
        && !reporters.HasLegacyReporter
            ? reporters.Listed.FirstOrDefault(reporter => !reporter.Status.IsStopping)
            : null;

    /// <summary>
    /// Returns a leave for each key that only this node lists. Its presences belong to ended nodes and wait for their leave grace, and all
    /// other reporters joined too late to learn of them.
    /// </summary>
    public IEnumerable<KeyEvent> LeavesThatOnlyThisNodeKnows(IEnumerable<TopicView> topics, long at)
    {
        var oldest = reporters.Listed.OrderBy(reporter => reporter.JoinedAt).FirstOrDefault();
        if (oldest?.JoinedAt is not { } joinedAt || !members.HasAnyEndedBefore(joinedAt))
            return [];

        return from topic in topics
            from key in topic.Keys
            let presences = topic.GetByKey(key)
            where !presences.Any(presence => Lists(oldest, presence))
            from left in presences.Index()
            select new KeyEvent(PresenceEvent.Left(left.Item, LeaveReason.NodeLeft), ChangesKey: left.Index == presences.Count - 1, at);
    }

    /// <summary>
    /// A new reporter does not report changes that it had received before it started, and this node may see such a change later. So until
    /// this node has caught up, both report the changes of presences that are older than the new reporter, under the same ids.
    /// </summary>
    private bool IsSureToSee(Reporter reporter, KeyEvent seen, MonotonicTime seenAt)
    {
        var isNewPresence = seen.Presence.SinceUnixSeconds >= reporter.StartedAt / 1000;
        var seesOlderSince = seen.ChangesKey ? reporter.CaughtUpSince : reporter.ActiveSince + ReportingOptions.TickInterval;
        var since = isNewPresence ? reporter.ActiveSince : seesOlderSince;
        return since <= seenAt && Lists(reporter, seen.Presence) && SeesEndOfNode(reporter, seen);
    }

    /// <summary>
    /// Whether the reporter can be relied on for a leave that the end of a node causes. Each node derives those leaves by itself. The
    /// reporter may never have met the departed member, or may have sent the leaves before this node last reported every key. Both are
    /// ruled out only if all reporters have listed that member since the reporter joined and since that full report.
    /// </summary>
    private bool SeesEndOfNode(Reporter reporter, KeyEvent seen)
    {
        var since = reporter.JoinedAt > recovery.ReportedAllKeysAt ? reporter.JoinedAt.Value : recovery.ReportedAllKeysAt;
        var isEndOfNode = seen.Change.LeaveReason is LeaveReason.NodeDown or LeaveReason.NodeLeft;
        return !isEndOfNode || members.WasAgreedSince(seen.Presence.Node, since);
    }

    // It may have seen the event before this node did.
    private bool MayHaveSent(Reporter vanished, KeyEvent seen) =>
        vanished.MayHaveSeen(seen) && ActingNode.Choose([vanished.Node, reporters.Self], seen.Presence.Topic) == vanished.Node;

    // A node never lists the presences of a member that ended before it joined.
    private bool Lists(Reporter reporter, Presence presence) => !members.HasEndedBefore(presence.Node, reporter.JoinedAt);
}
