namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Every node sees each change of a topic, but only one should report it to the receiver (a webhook or handler). Reporting nodes are ranked
/// per topic by a hash, and the first, the topic's <em>owner</em>, normally reports. This class puts an event into the backlog (send queue)
/// if this node must report it, and otherwise keeps a copy in the standby log, in case the responsible node fails.
/// </summary>
/// <remarks>
/// The receiver skips ids that it knows. An event normally has a <em>shared</em> id that all nodes derive, so that it is applied once. If
/// an earlier event may have used that id, it gets a <em>unique</em> id. <c>ChangesKey</c> marks a key's first join or last leave. A node
/// that reports one <em>follows</em> the key: it reports the next ones too, even for another owner, until all reporters have seen the last.
/// A key is <em>disputed</em> if another node may have reported it too. A <em>correction</em> resends a key's current state.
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

    /// <summary>Routes the standby copies of a stopped or failed node again, each to the next in rank, which may be this node.</summary>
    /// <param name="isHandedOver">Whether that node has stopped gracefully, and has announced that its backlog is empty.</param>
    /// <returns>False if events may be lost: copies since <paramref name="undeliveredSince"/> were dropped for lack of memory.</returns>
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

            // Peers are told how far this node is behind. Copies that were probably delivered already must not increase that figure.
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

    /// <summary>Whether another node may have reported this join before a reset (an order to the receiver to discard its state).</summary>
    private bool MayHaveBeenReset(KeyEvent seen) =>
        seen.Change.Kind == PresenceEventKind.Joined
        && seen.Presence.Node != reporters.Self
        && seen.Presence.SinceUnixSeconds * 1000 < reset.Latest;

    /// <summary>Prepares a standby copy for sending. It keeps its id if the vanished reporter may have sent it already.</summary>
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
