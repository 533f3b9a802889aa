namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Turns each change of a topic into events for a shared webhook or handler, the receiver. An event goes into this node's backlog if this
/// node must report it, and otherwise into the standby log, in case the node that reports it fails.
/// </summary>
/// <remarks>
/// The receiver skips ids that it knows. An event normally has a <em>shared</em> id that all nodes derive, so that it is applied once. If
/// an earlier event may have used that id, it gets a <em>unique</em> id. A node <em>follows</em> a key that it has reported: it reports the
/// key's first joins and last leaves, whichever node owns the topic, until all reporting nodes have seen the last one.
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

        // There is no room, so the diff is merged with the topic's later diffs. Every key that differs in the end gets a unique id.
        backlog.Coalesce(diff, events, clock.UnixNow, clock.Now);
        foreach (var seen in events.Where(seen => seen.ChangesKey))
            keys.Report(seen, usesUniqueId: true, mayOthersReport: true);
        if (reports.Count > 0)
            effects.Add(new ReportingEffect.Coalesced(reports.Count));
    }

    /// <summary>
    /// Call this for each topic when this node starts beside other reporters. A presence has its time in whole seconds, so they leave all
    /// joins of that second to the topic's new owner.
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

    /// <summary>Routes the standby copies of a stopped or failed node again, each to the next in rank, which may be this node.</summary>
    /// <param name="isHandedOver">Whether it has stopped gracefully, and has announced that it has no backlog.</param>
    /// <returns>False if copies of events since <paramref name="undeliveredSince"/> were discarded for lack of memory.</returns>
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

            // Older copies are repeated only as a precaution, and must not count towards the age of the backlog that this node announces.
            var since = seenAt < undeliveredSince ? undeliveredSince : seenAt;
            if (!isBackdated)
                dispatch.Backdate(since);
            isBackdated = true;
            dispatch.BacklogOf(copy.Presence.Topic).Add(Inherit(copy, reporter, isHandedOver), since);
        }

        copies.ForEach(copy => keys.PlanCorrectionIfWrong(copy.Event.Presence));
        // Copies that were discarded for lack of memory do not matter if they are so old that the reporter must have delivered them.
        return discardedUpTo is not { } discarded
            || (
                discarded < undeliveredSince
                && !(discarded + options.ReplicationLagMax >= reporter.Stopping?.Since)
                && (isHandedOver || stability.IsStableThrough(discarded))
            );
    }

    /// <param name="owner">The node that owns the topic; null for this node.</param>
    /// <returns>The event with its id if this node reports it; null otherwise.</returns>
    private KeyEvent? Assign(KeyEvent seen, TopicView before, Reporter? owner)
    {
        var followsAll = recovery.FollowsAllKeys;
        var isFollowed = seen.ChangesKey && (followsAll || keys.Contains(seen.Presence));
        var usesUniqueId =
            _returning.MayRepeat(seen)
            || recovery.MayViewsDiffer
            || MayHaveBeenReset(seen)
            || members.IsAtUnannouncedStop(seen)
            || (isFollowed && (followsAll || keys.IsDisputed(seen.Presence)));
        var report = usesUniqueId ? dispatch.WithUniqueId(seen) : seen;
        if (!seen.ChangesKey && seen.MayChangeKey)
            RecordPossibleKeyChange(seen, before, owner);

        if ((choice.SuccessorFor(seen) ?? (isFollowed ? null : choice.ReporterOf(seen, owner, clock.Now))) is { } other)
        {
            standby.Add(other, report, clock.Now, clock.Now);
            return null;
        }

        if (!seen.ChangesKey)
            return report;

        // A large cluster can take long to catch up. It has not settled while presences are still returning.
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

    /// <summary>Whether another node may have reported this join before a reset, which made the receiver discard it.</summary>
    private bool MayHaveBeenReset(KeyEvent seen) =>
        seen.Change.Kind == PresenceEventKind.Joined
        && seen.Presence.Node != reporters.Self
        && seen.Presence.SinceUnixSeconds * 1000 < reset.Latest;

    /// <summary>Returns the event with which this node repeats one of a reporter that has disappeared.</summary>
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
        if (copy.MayChangeKey)
            keys.Inherit(copy, isHandedOver);
        return copy;
    }
}
