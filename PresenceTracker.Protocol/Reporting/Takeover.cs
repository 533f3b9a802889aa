namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Sends this node's copies of the events that a stopped or failed reporter (another node with the same webhook or handler) may not have
/// delivered.
/// </summary>
internal sealed class Takeover(
    ReportingOptions options,
    ReportingClock clock,
    Stability stability,
    ReporterChoice choice,
    StandbyLog standby,
    EventDispatch dispatch,
    FollowedKeys keys
)
{
    /// <summary>Passes each event of the reporter to the next-ranked reporter of its topic, which may be this node.</summary>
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
