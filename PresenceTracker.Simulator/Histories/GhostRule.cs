namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// Checks a history for ghost presences. Every listed presence was tracked, and has the same content on all nodes. It disappears soon after
/// it is ended or updated, or its node stops and no other takes it over, unless a fault affected the nodes involved. No fault allows it to
/// join again.
/// </summary>
internal static class GhostRule
{
    private static readonly TimeSpan Propagation = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(1);

    // A holder that learns of an end late dates it earlier, by the clock drift and one round trip. See "Repeated ends" in
    // docs/internals/protocol.md.
    private const double ClockDrift = 0.001;
    private static readonly TimeSpan RoundTripMax = TimeSpan.FromMilliseconds(20);

    public static RuleResult Check(History history, TimeSpan end)
    {
        var shown = history.Sessions.SelectMany(session => session.Shown.Select(one => (Session: session, Presence: one))).ToList();
        var holders = new Holders(history);
        var ended = ListedAfterEnd(history, holders, shown, end);
        return ended with
        {
            Violations =
            [
                .. NeverTracked(history, shown),
                .. InconsistentRefs(shown),
                .. holders.Unexplained.Select(same => $"one ref is shown as {same.Key} of {string.Join(" and of ", same)}"),
                .. ended.Violations,
                .. RejoinedAfterPartition(history, holders, shown),
                .. ListedAfterNodeStopped(history, holders, shown, end),
            ],
        };
    }

    private static IEnumerable<string> NeverTracked(History history, List<(WatchSession Session, ShownPresence Presence)> shown)
    {
        var written = history
            .Writes.Where(write => write.Number is not null)
            .ToLookup(write => (write.Topic, write.Key, write.Number!.Value), write => write.Began);
        return shown
            .Where(one => !written[(one.Session.Topic, one.Presence.Key, one.Presence.Number)].Any(began => began <= one.Presence.From))
            .Select(one => $"node {one.Session.Node} shows {one.Presence}, which was never tracked");
    }

    private static IEnumerable<string> InconsistentRefs(List<(WatchSession Session, ShownPresence Presence)> shown) =>
        shown
            .GroupBy(one => one.Presence.Ref)
            .Where(same => same.Select(one => (one.Session.Topic, one.Presence.Key, one.Presence.Number)).Distinct().Count() > 1)
            .Select(same => $"one ref is shown as {string.Join(" and as ", same.Select(one => $"{one.Presence}").Distinct())}");

    /// <summary>Finds a presence that left its holder's list before a partition healed, and then came back on the other side.</summary>
    private static IEnumerable<string> RejoinedAfterPartition(
        History history,
        Holders holders,
        List<(WatchSession Session, ShownPresence Presence)> shown
    ) =>
        from same in shown.GroupBy(one => one.Presence.Ref)
        let endedAt = same.Where(one => holders.Until(one.Presence, TimeSpan.MaxValue).Any(holder => holder.Node == one.Session.Node))
            .Max(one => one.Presence.Until ?? (TimeSpan?)TimeSpan.MaxValue)
        from again in same
        where same.Any(earlier => earlier.Session == again.Session && earlier.Presence.Until < again.Presence.From)
        where
            history
                .DisturbancesAmong(again.Session.Node, again.Presence.Holder)
                .Any(one => one.Kind == DisturbanceKind.Isolate && endedAt < one.Span.To - Tolerance && one.Span.To <= again.Presence.From)
        select $"node {again.Session.Node} shows {again.Presence} again at {again.Presence.From}, though its holder ended it at {endedAt}";

    private static RuleResult ListedAfterEnd(
        History history,
        Holders refHolders,
        List<(WatchSession Session, ShownPresence Presence)> shown,
        TimeSpan end
    )
    {
        var shownByKey = shown.ToLookup(one => (one.Session.Topic, one.Presence.Key));
        var sessions = history.Sessions.ToLookup(session => session.Topic);
        List<string> violations = [];
        var (required, checkedTime) = (TimeSpan.Zero, TimeSpan.Zero);
        foreach (var keyWrites in history.Writes.GroupBy(write => (write.Topic, write.Key)))
        {
            var byNumber = shownByKey[keyWrites.Key].ToLookup(one => (one.Session, one.Presence.Number), one => one.Presence);
            foreach (var (number, written, writes) in SupersededMetas(keyWrites))
            {
                SortedSet<int> HoldersUntil(LeaseWrite write)
                {
                    var around = new Span(written.From, write.Ended + Propagation);
                    return
                    [
                        write.Node,
                        .. shownByKey[keyWrites.Key]
                            .Where(one => one.Session.SpanOf(one.Presence, end).Overlaps(around))
                            .SelectMany(one => refHolders.Until(one.Presence, around.To), (_, holder) => holder.Node),
                    ];
                }

                var endingWrite = writes.First(write => write.IsAcknowledged);
                var late = new Span(endingWrite.Ended + Propagation, end);
                var holders = HoldersUntil(endingWrite);
                var decisive = FindDecisiveWrite(
                    writes,
                    write => WasUndeliverable(write, history.DisturbancesAmong(HoldersUntil(write))),
                    write =>
                        IsForgotten(write, keyWrites, history)
                        || IsOrderAmbiguous(write, keyWrites, history.DisturbancesAmong(HoldersUntil(write)))
                );
                var expiresAt = written.To + LeaseWrite.Lease;
                var undecided = late with
                {
                    To = (decisive is null || decisive.Ended > expiresAt ? expiresAt : decisive.Ended) + Propagation,
                };
                foreach (var session in sessions[keyWrites.Key.Topic])
                {
                    // The old holder, the new holder and the node that ended the lease must communicate, so a fault among them is an
                    // exemption.
                    var disturbances = history.DisturbancesAmong(holders.Append(session.Node)).ToList();
                    var wasUndeliverable = WasUndeliverable(endingWrite, disturbances);
                    var exemptions = disturbances
                        .Select(one => wasUndeliverable ? ExemptionForUndeliveredEnd(one, endingWrite) : one.StalePresenceSpan)
                        .Append(undecided)
                        .ToList();
                    var span = late.Intersect(session.SpanUntil(end));
                    required += span.Length > TimeSpan.Zero ? span.Length : TimeSpan.Zero;
                    checkedTime += TimeSpan.FromTicks(span.Subtract(exemptions, TimeSpan.Zero).Sum(part => part.Length.Ticks));
                    foreach (var presence in byNumber[(session, number)])
                    {
                        violations.AddRange(
                            VisiblePart(presence, span with { To = session.SpanOf(presence, end).To })
                                .Subtract(exemptions, Tolerance)
                                .Select(ghost => $"node {session.Node} shows {presence} for {ghost}, though {endingWrite} was acknowledged")
                        );
                    }
                }
            }
        }

        return new RuleResult(violations, required, checkedTime);
    }

    /// <summary>
    /// A stopped node loses its record of ended leases. A holder that missed the end may then list the lease until it expires.
    /// </summary>
    private static Span ExemptionForUndeliveredEnd(Disturbance one, LeaseWrite endingWrite) =>
        one.DetectionDeadline is not null
        && one.Span.To >= endingWrite.Began
        && endingWrite.Ended + LeaseWrite.Lease > one.StalePresenceSpan.To
            ? one.StalePresenceSpan with
            {
                To = endingWrite.Ended + LeaseWrite.Lease,
            }
            : one.StalePresenceSpan;

    /// <summary>Whether a pause or partition may have kept the write from reaching a node that needs it.</summary>
    private static bool WasUndeliverable(LeaseWrite write, IEnumerable<Disturbance> disturbances) =>
        BlockingFaults(write, disturbances).Any();

    private static IEnumerable<Disturbance> BlockingFaults(LeaseWrite write, IEnumerable<Disturbance> disturbances) =>
        disturbances.Where(one =>
            one.DetectionDeadline is null && one.StalePresenceSpan.Overlaps(new Span(write.Began, write.Ended + Propagation))
        );

    /// <summary>
    /// Whether the lease was renewed so shortly before its end that a holder that learns of the end late cannot order the two. The holder
    /// then keeps the lease, because a later renewal must not be lost.
    /// </summary>
    private static bool IsOrderAmbiguous(LeaseWrite end, IEnumerable<LeaseWrite> keyWrites, IEnumerable<Disturbance> disturbances)
    {
        var deliveryDelay = BlockingFaults(end, disturbances).Max(one => one.StalePresenceSpan.To) - end.Ended;
        return keyWrites.Any(write =>
            write.Number is not null && write.Began < end.Began && end.Began - write.Ended < (deliveryDelay * ClockDrift) + RoundTripMax
        );
    }

    /// <summary>
    /// Whether an earlier, unacknowledged request was waiting on a paused node, and may have tracked the lease again after the end.
    /// </summary>
    private static bool IsForgotten(LeaseWrite end, IEnumerable<LeaseWrite> keyWrites, History history) =>
        keyWrites
            .Where(write => write is { Number: not null, IsAcknowledged: false } && write.Began < end.Began)
            .Any(write =>
                history.Disturbances.Any(one =>
                    one.Kind == DisturbanceKind.Suspend
                    && one.Node == write.Node
                    && one.Span.Overlaps(new Span(write.Began, write.Ended))
                    && one.EffectSpan.To > end.Began
                )
            );

    /// <summary>
    /// Returns the write after which the old meta must be gone, or null if there is none. That is normally the first acknowledged write
    /// that could reach all holders, because partitioned holders are ordered by term and not by time. An earlier end also counts, because
    /// ends are repeated to unreachable holders, unless the lease was tracked again.
    /// </summary>
    private static LeaseWrite? FindDecisiveWrite(
        IReadOnlyList<LeaseWrite> writes,
        Func<LeaseWrite, bool> wasUndeliverable,
        Func<LeaseWrite, bool> isForgotten
    )
    {
        var delivered = writes.SkipWhile(write => !write.IsAcknowledged || wasUndeliverable(write)).FirstOrDefault();
        var last = writes.TakeWhile(write => write != delivered).LastOrDefault(write => write.Number is not null || write.IsAcknowledged);
        return last is { Number: null, IsAcknowledged: true } && !isForgotten(last) ? last : delivered;
    }

    /// <summary>
    /// Returns each meta that an acknowledged write has replaced or ended, with all later writes. Metas with an unacknowledged write are
    /// skipped, because that write can take effect at any time.
    /// </summary>
    private static IEnumerable<(int Number, Span Written, IReadOnlyList<LeaseWrite> Writes)> SupersededMetas(
        IEnumerable<LeaseWrite> keyWrites
    )
    {
        var writes = keyWrites.OrderBy(write => write.Began).ToList();
        foreach (var same in writes.Where(write => write.Number is not null).GroupBy(write => write.Number!.Value))
        {
            var last = same.Max(write => write.Began);
            var later = writes.FindAll(write => write.Began > last);
            if (later.Exists(write => write.IsAcknowledged) && same.All(write => write.IsAcknowledged))
            {
                yield return (same.Key, new Span(same.Min(write => write.Began), same.Max(write => write.Ended)), later);
            }
        }
    }

    private static IEnumerable<string> ListedAfterNodeStopped(
        History history,
        Holders holders,
        List<(WatchSession Session, ShownPresence Presence)> shown,
        TimeSpan end
    )
    {
        foreach (var (session, presence) in shown)
        {
            // A lease that has moved ends with the last of its holders.
            var deaths = holders.Until(presence, end).Select(holder => DeathOf(holder, history)).ToList();
            if (deaths.Contains(null) || deaths.MaxBy(one => one!.DetectionDeadline) is not { } death)
            {
                continue;
            }

            var late = new Span(death.DetectionDeadline!.Value, session.SpanOf(presence, end).To);
            var exemptions = history.DisturbancesAmong(session.Node).Concat(history.DisturbancesDuring(death));
            foreach (var ghost in VisiblePart(presence, late).Subtract(exemptions.Select(one => one.EffectSpan), Tolerance))
            {
                yield return $"node {session.Node} shows {presence} for {ghost}, after {death}";
            }
        }
    }

    private static Disturbance? DeathOf(Holder holder, History history) =>
        history.Disturbances.FirstOrDefault(one =>
            one.DetectionDeadline is not null && one.Node == holder.Node && one.Span.From > holder.Since
        );

    /// <summary>The part of the span in which the presence was shown.</summary>
    private static Span VisiblePart(ShownPresence presence, Span late) =>
        late with
        {
            From = presence.From > late.From ? presence.From : late.From,
        };
}
