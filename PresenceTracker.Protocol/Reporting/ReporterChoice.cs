using PresenceTracker.Protocol.Node;
using static PresenceTracker.Protocol.Reporting.ReporterTable;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Decides which reporter (a node that sends presence events to a shared webhook or handler) sends an event. A hash ranks the reporters for
/// each topic, and the first, the topic's owner, normally sends. While reporters start and stop, it may miss an event, so another one must.
/// </summary>
/// <remarks>A null reporter stands for this node. <c>reporters.Listed</c> has the other reporters that this node currently sees.</remarks>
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

    /// <summary>Whether another node may send the event too, given that this node does.</summary>
    /// <param name="before">The topic before the event.</param>
    public bool MayOthersReport(KeyEvent seen, TopicView before, Reporter? owner)
    {
        // The owner may send it after all. So may a reporter that knows other nodes, and so picks another owner, or one that just vanished.
        if (owner is not null || !stability.IsAgreed || reporters.RecentlyVanished.Any(vanished => MayHaveSent(vanished, seen)))
            return true;

        // Until all have received the changes up to this node's start (IsStableThrough), the others still send keys with older presences.
        var startSecond = reporters.StartedAtUnix / 1000;
        return !stability.IsStableThrough(reporters.StartedAt + options.ReplicationLagMax)
            && reporters.Listed.Any()
            && before.GetByKey(seen.Presence.Key).Append(seen.Presence).Any(presence => presence.SinceUnixSeconds < startSecond);
    }

    /// <summary>
    /// The last changes on a stopping node may never reach the other reporters, which then could not report the matching leaves. So a
    /// stopping node reports no changes of its own presences, nor the leaves of replaced presences, which its own may have replaced. After
    /// it has stopped, the others report the changes that did reach them.
    /// </summary>
    /// <returns>A reporter that stays; null if this node must decide as usual.</returns>
    public Reporter? SuccessorFor(KeyEvent seen) =>
        reporters.IsStopping
        && (ProcessOf(seen.Presence.Node) == ProcessOf(reporters.Self) || seen.Change.LeaveReason == LeaveReason.Replaced)
            ? reporters.Listed.FirstOrDefault(reporter => !reporter.Status.IsStopping)
            : null;

    /// <summary>
    /// Returns the leaves that this node must send before it stops: those of the keys (users) that only it still shows. Their nodes have
    /// ended, their leaves are still delayed by the grace period, and all other reporters joined too late to learn of them.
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
            from left in KeyEvent.LeavesWithNode(presences, at)
            select left;
    }

    private bool IsSureToSee(Reporter reporter, KeyEvent seen, MonotonicTime seenAt) =>
        reporter.ReliableSince(seen) <= seenAt && Lists(reporter, seen.Presence) && SeesEndOfNode(reporter, seen);

    /// <summary>
    /// Whether the reporter can be relied on for a leave that the end of a node causes; true for other events. Each node derives those
    /// leaves itself. The reporter may never have met the ended node, or may have sent the leaves before this node last resent a join for
    /// every key. Both are ruled out if all reporters saw that node alive (<c>WasAgreedSince</c>) after the reporter's join and the resend.
    /// </summary>
    private bool SeesEndOfNode(Reporter reporter, KeyEvent seen)
    {
        var since = reporter.JoinedAt > recovery.FollowedAllKeysAt ? reporter.JoinedAt.Value : recovery.FollowedAllKeysAt;
        var isEndOfNode = seen.Change.LeaveReason is LeaveReason.NodeDown or LeaveReason.NodeLeft;
        return !isEndOfNode || members.WasAgreedSince(seen.Presence.Node, since);
    }

    // A reporter that has just stopped or failed may have seen the event first, and sent it if it outranks this node for the topic.
    private bool MayHaveSent(Reporter vanished, KeyEvent seen) =>
        vanished.MayHaveSeen(seen) && ActingNode.Choose([vanished.Node, reporters.Self], seen.Presence.Topic) == vanished.Node;

    // A node never lists the presences of a member that ended before it joined.
    private bool Lists(Reporter reporter, Presence presence) => !members.HasEndedBefore(presence.Node, reporter.JoinedAt);
}
