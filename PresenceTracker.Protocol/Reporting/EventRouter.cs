namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Every reporting node (reporter) sees each change of a topic, but only one should send it to the receiver, a webhook or handler. A hash
/// ranks the reporters per topic, and the first, its <c>owner</c>, normally sends. This class puts an event into the backlog (send queue)
/// if this node must send it, and otherwise keeps a copy in the standby log, in case the sender fails. A null reporter is this node.
/// </summary>
/// <remarks>
/// <para>Ids: the receiver skips an id that it knows. All nodes derive the same id for an event, so it counts once even if two send it. If
/// that id may be used up, so that the receiver would skip a real change, the event gets a <em>unique</em> id instead.</para>
/// <para>Keys (users): <c>ChangesKey</c> marks a key's first join or last leave, which nodes can disagree on. <c>keys.Report</c> records
/// that this node sends one. It then <em>follows</em> the key: it sends the next ones too, whoever owns the topic, until the last is
/// <em>stable</em> (seen by all reporters). If the receiver may have a key wrong, a <em>correction</em> resends its current state.</para>
/// </remarks>
internal sealed class EventRouter(
    ReportingOptions options,
    ReportingClock clock,
    MemberHistory members,
    Stability stability,
    ReporterTable reporters,
    ReporterChoice choice,
    FollowedKeys keys,
    RecoveryWindows recovery,
    ResetPlan reset,
    StandbyLog standby,
    EventDispatch dispatch
)
{
    private readonly ReturningPresences _returning = new();

    public void Route(TopicDiff diff, KeyEvent[] events, List<ReportingEffect> effects)
    {
        var owner = reporters.OwnerOf(diff.Topic);
        var reports = events.Select(seen => Assign(seen, diff.Before, owner)).OfType<KeyEvent>().ToList();
        var backlog = dispatch.BacklogOf(diff.Topic);
        if (!backlog.IsCoalescing(diff.Topic) && dispatch.Accepts(reports))
        {
            reports.ForEach(report => backlog.Add(report, clock.Now));
            return;
        }

        // The backlog is full or already merges this topic's diffs, so merge this one. Every key that differs in the end gets a unique id.
        backlog.Coalesce(diff, events, clock.UnixNow, clock.Now);
        foreach (var seen in events.Where(seen => seen.ChangesKey))
            keys.Report(seen, usesUniqueId: true, mayOthersReport: true);
        if (reports.Count > 0)
            effects.Add(new ReportingEffect.Coalesced(reports.Count));
    }

    /// <summary>
    /// Call this for each topic when this node starts beside other reporters. If it now owns the topic, it reports the joins of the current
    /// second: join times are whole seconds, so the others cannot tell that those came before its start, and leave them to it.
    /// </summary>
    public void RouteJoinsOfThisSecond(TopicView topic)
    {
        if (reporters.OwnerOf(topic.Topic) is not null)
            return;

        foreach (var joined in KeyEvent.Joins(topic, presence => presence.SinceUnixSeconds >= clock.UnixNow / 1000, clock.UnixNow))
        {
            dispatch.BacklogOf(topic.Topic).Add(joined, clock.Now);
            if (joined.ChangesKey)
                keys.Report(joined, usesUniqueId: false, mayOthersReport: true);
        }
    }

    /// <summary>Queues a leave for every presence, because the cluster's last node stops.</summary>
    public void RouteLastLeaves(IEnumerable<TopicView> topics, long at)
    {
        // The other reporters are stopping too, and may not have seen the leaves that were assigned to them.
        foreach (var copy in reporters.Listed.SelectMany(other => standby.Take(other, out _)).Where(copy => copy.Event.IsLeave))
            dispatch.BacklogOf(copy.Event.Presence.Topic).Add(copy.Event, clock.Now);

        foreach (var topic in topics)
        {
            var backlog = dispatch.BacklogOf(topic.Topic);
            var leaves = topic.Keys.SelectMany(key => KeyEvent.LeavesWithNode(topic.GetByKey(key), at)).ToList();
            if (dispatch.Accepts(leaves))
                leaves.ForEach(left => backlog.Add(NeedsUniqueId(left) ? dispatch.WithUniqueId(left) : left, clock.Now));
            else
                backlog.Coalesce(TopicDiff.Between(topic, TopicView.Empty(topic.Topic)), [], at, clock.Now);
        }
    }

    /// <summary>Routes the standby copies of a stopped or failed node again, each to the next in rank, which may be this node.</summary>
    /// <param name="isHandedOver">Whether it stopped gracefully with an empty backlog: it has sent what was stable before the stop.</param>
    /// <returns>False if events may be lost: this node has no room for the copies, or has dropped some that may be undelivered.</returns>
    public bool TakeOver(Reporter reporter, MonotonicTime undeliveredSince, bool isHandedOver)
    {
        var copies = standby.Take(reporter, out var discardedUpTo);
        if (isHandedOver)
            copies.RemoveAll(copy => copy.AssignedAt <= reporter.Stopping?.StableTime);
        if (dispatch.IsFull && copies.Count > 0)
            return false;

        var isBackdated = false;
        foreach (var (copy, seenAt, _) in copies)
        {
            if (choice.FirstReporterSureToSee(copy, seenAt) is { } next)
            {
                standby.Add(next, copy, seenAt, clock.Now);
                continue;
            }

            // This node publishes the age of its backlog. Copies that were probably delivered already must not make that look older.
            var since = seenAt < undeliveredSince ? undeliveredSince : seenAt;
            if (!isBackdated)
                dispatch.Backdate(since);
            isBackdated = true;
            dispatch.BacklogOf(copy.Presence.Topic).Add(Inherit(copy, reporter, isHandedOver), since);
        }

        copies.ForEach(copy => keys.PlanCorrectionIfWrong(copy.Event.Presence));
        return discardedUpTo is not { } discarded
            || (
                discarded < undeliveredSince // Even the newest dropped copy predates what the reporter may not have delivered,
                && !(discarded + options.ReplicationLagMax >= reporter.Stopping?.Since) // and its stop, if it announced one.
                && (isHandedOver || stability.IsStableThrough(discarded))
            );
    }

    /// <param name="owner">The node that owns the topic; null for this node.</param>
    /// <returns>The event with its id if this node reports it; null otherwise.</returns>
    private KeyEvent? Assign(KeyEvent seen, TopicView before, Reporter? owner)
    {
        var followsAll = recovery.FollowsAllKeys; // For a while, when the other reporters cannot be relied on.
        var isFollowed = seen.ChangesKey && (followsAll || keys.Contains(seen.Presence));
        var usesUniqueId = NeedsUniqueId(seen);
        var report = usesUniqueId ? dispatch.WithUniqueId(seen) : seen;
        if (!seen.ChangesKey && seen.MayChangeKey)
            RecordPossibleKeyChange(seen, before, owner);

        // The sender is another reporter if this node is stopping (SuccessorFor), this node if it follows the key, or normally the owner.
        if ((choice.SuccessorFor(seen) ?? (isFollowed ? null : choice.ReporterOf(seen, owner, clock.Now))) is { } other)
        {
            standby.Add(other, report, clock.Now, clock.Now);
            return null;
        }

        if (!seen.ChangesKey)
            return report;

        // A key that was presumed gone is back, so the cluster is still recovering from an outage. Extend the period of corrections.
        if (recovery.IsRepairing && ReturningPresences.IsLateJoin(seen) && keys.WasInferredGone(seen.Presence))
            recovery.BeginRepair();

        keys.Report(report, usesUniqueId, choice.MayOthersReport(seen, before, owner));
        return report;
    }

    /// <summary>Handles a join or leave that is not the key's first or last here, but may be on another node.</summary>
    private void RecordPossibleKeyChange(KeyEvent seen, TopicView before, Reporter? owner)
    {
        var wouldReport = choice.ReporterOf(seen with { ChangesKey = true }, owner, clock.Now) is null;
        var mayOthersReport = wouldReport && choice.MayOthersReport(seen, before, owner);
        keys.RecordPossibleKeyChange(seen, mayOthersReport);

        // The topic's new owner may have had this presence in its list when it started. It then reports no first join for the key, so this
        // node must resend the key's state.
        if (mayOthersReport && owner is not null && !seen.IsLeave)
            keys.PlanCorrection(seen);
    }

    /// <summary>Whether the receiver may know the event's shared id from a different report. Call this once for every event.</summary>
    private bool NeedsUniqueId(KeyEvent seen) =>
        _returning.MayRepeat(seen) // The same presence may have been reported before.
        || recovery.MayViewsDiffer // Another reporter may send the same topics but see different presences, as in a partition.
        || MayHaveBeenReset(seen)
        || IsLeaveWithoutStopNotice(seen)
        || (seen.ChangesKey && (recovery.FollowsAllKeys || keys.IsDisputed(seen.Presence))); // Another node may have reported the key too.

    /// <summary>
    /// Whether the event is a key's last leave, caused by the stop of a reporter whose stop notice has not arrived. That reporter may have
    /// seen another presence of the key, and sent this leave as not the last.
    /// </summary>
    private bool IsLeaveWithoutStopNotice(KeyEvent seen) =>
        seen is { ChangesKey: true, Change.LeaveReason: LeaveReason.NodeLeft } && members.OwesStopNotice(seen.Presence.Node);

    /// <summary>Whether another node may have reported this join before a reset (an order to the receiver to discard its state).</summary>
    private bool MayHaveBeenReset(KeyEvent seen) =>
        seen.Change.Kind == PresenceEventKind.Joined
        && seen.Presence.Node != reporters.Self
        && seen.Presence.SinceUnixSeconds * 1000 < reset.Latest;

    /// <summary>Prepares a copy. It keeps its id if the reporter may have sent it: all but the leaves that its end caused.</summary>
    private KeyEvent Inherit(KeyEvent copy, Reporter reporter, bool isHandedOver)
    {
        if (!reporter.MayHaveSeen(copy))
        {
            if (!copy.ChangesKey)
                return copy;

            var usesUniqueId = copy.IsInferredLeave || keys.Contains(copy.Presence);
            keys.Report(copy, usesUniqueId, mayOthersReport: false);
            return usesUniqueId ? dispatch.WithUniqueId(copy) : copy;
        }

        // The reporter had no backlog, so if the receiver lacks this event, the event is only moments old. Give it the current time, so
        // that the receiver orders it after everything that the reporter has sent.
        if (isHandedOver && keys.IsCurrent(copy))
            copy = copy with { At = clock.UnixNow };
        if (copy.MayChangeKey) // Another node may see it as a first join or last leave, so follow the key.
            keys.Inherit(copy, isHandedOver);
        return copy;
    }
}
