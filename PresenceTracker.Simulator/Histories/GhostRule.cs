namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// Checks a history for ghost presences. Every listed presence was tracked, and has the same content on all nodes. It disappears soon after
/// it is ended or updated or its node stops, unless a fault affected the nodes involved.
/// </summary>
internal static class GhostRule
{
    private static readonly TimeSpan Propagation = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(1);

    // A holder that learns of an end late dates it earlier, by the clock drift and one round trip. See "Repeated ends" in
    // docs/internals/protocol.md.
    private const double ClocksApart = 0.001;
    private static readonly TimeSpan QuestionMax = TimeSpan.FromMilliseconds(20);

    public static Verdict Judge(History history, TimeSpan end)
    {
        var shown = history.Sessions.SelectMany(session => session.Shown.Select(one => (Session: session, Presence: one))).ToList();
        var ended = Ended(history, shown, end);
        return ended with { Breaches = [.. Unasked(history, shown), .. Ambiguous(shown), .. ended.Breaches, .. Dead(history, shown, end)] };
    }

    private static IEnumerable<string> Unasked(History history, List<(WatchSession Session, ShownPresence Presence)> shown)
    {
        var asked = history
            .Writes.Where(write => write.Number is not null)
            .ToLookup(write => (write.Topic, write.Key, write.Number!.Value), write => write.Began);
        return shown
            .Where(one => !asked[(one.Session.Topic, one.Presence.Key, one.Presence.Number)].Any(began => began <= one.Presence.From))
            .Select(one => $"node {one.Session.Node} shows {one.Presence}, which was never tracked");
    }

    private static IEnumerable<string> Ambiguous(List<(WatchSession Session, ShownPresence Presence)> shown) =>
        shown
            .GroupBy(one => one.Presence.Ref)
            .Where(same =>
                same.Select(one => (one.Session.Topic, one.Presence.Key, one.Presence.Number, one.Presence.Holder)).Distinct().Count() > 1
            )
            .Select(same => $"one ref is shown as {string.Join(" and as ", same.Select(one => $"{one.Presence}").Distinct())}");

    private static Verdict Ended(History history, List<(WatchSession Session, ShownPresence Presence)> shown, TimeSpan end)
    {
        var ofKeys = shown.ToLookup(one => (one.Session.Topic, one.Presence.Key));
        var sessions = history.Sessions.ToLookup(session => session.Topic);
        List<string> breaches = [];
        var (required, judged) = (TimeSpan.Zero, TimeSpan.Zero);
        foreach (var ofKey in history.Writes.GroupBy(write => (write.Topic, write.Key)))
        {
            var byNumber = ofKeys[ofKey.Key].ToLookup(one => (one.Session, one.Presence.Number), one => one.Presence);
            foreach (var (number, asked, writes) in EndsOf(ofKey))
            {
                SortedSet<int> HoldersUntil(LeaseWrite write)
                {
                    var around = new Span(asked.From, write.Ended + Propagation);
                    return
                    [
                        write.Through,
                        .. ofKeys[ofKey.Key]
                            .Where(one => one.Session.SpanOf(one.Presence, end).Meets(around))
                            .Select(one => one.Presence.Holder),
                    ];
                }

                var by = writes.First(write => write.IsAcknowledged);
                var late = new Span(by.Ended + Propagation, end);
                var holders = HoldersUntil(by);
                var decisive = DecisiveOf(
                    writes,
                    write => IsUnheard(write, history.DisturbancesAmong(HoldersUntil(write))),
                    write =>
                        IsForgotten(write, ofKey, history) || IsTooCloseToTell(write, ofKey, history.DisturbancesAmong(HoldersUntil(write)))
                );
                var runsOut = asked.To + LeaseWrite.Lease;
                var undecided = late with { To = (decisive is null || decisive.Ended > runsOut ? runsOut : decisive.Ended) + Propagation };
                foreach (var session in sessions[ofKey.Key.Topic])
                {
                    // The old holder, the new holder and the node that ended the lease must communicate, so a fault among them is an
                    // exemption.
                    var disturbances = history.DisturbancesAmong(holders.Append(session.Node)).ToList();
                    var isUnheard = IsUnheard(by, disturbances);
                    var excuses = disturbances.Select(one => isUnheard ? UnheardExcuseOf(one, by) : one.Lingers).Append(undecided).ToList();
                    var span = late.Within(session.SpanUntil(end));
                    required += span.Length > TimeSpan.Zero ? span.Length : TimeSpan.Zero;
                    judged += TimeSpan.FromTicks(span.Without(excuses, TimeSpan.Zero).Sum(part => part.Length.Ticks));
                    foreach (var presence in byNumber[(session, number)])
                    {
                        breaches.AddRange(
                            Later(presence, span with { To = session.SpanOf(presence, end).To })
                                .Without(excuses, Moment)
                                .Select(ghost => $"node {session.Node} shows {presence} for {ghost}, though {by} was acknowledged")
                        );
                    }
                }
            }
        }

        return new Verdict(breaches, required, judged);
    }

    /// <summary>
    /// A stopped node loses its record of ended leases. A holder that missed the end may then list the lease until it expires.
    /// </summary>
    private static Span UnheardExcuseOf(Disturbance one, LeaseWrite by) =>
        one.GoneBy is not null && one.Span.To >= by.Began && by.Ended + LeaseWrite.Lease > one.Lingers.To
            ? one.Lingers with
            {
                To = by.Ended + LeaseWrite.Lease,
            }
            : one.Lingers;

    /// <summary>Whether a pause or partition may have kept the write from reaching a node that needs it.</summary>
    private static bool IsUnheard(LeaseWrite write, IEnumerable<Disturbance> disturbances) => Hiding(write, disturbances).Any();

    private static IEnumerable<Disturbance> Hiding(LeaseWrite write, IEnumerable<Disturbance> disturbances) =>
        disturbances.Where(one => one.GoneBy is null && one.Lingers.Meets(new Span(write.Began, write.Ended + Propagation)));

    /// <summary>
    /// Whether the lease was renewed so shortly before its end that a holder that learns of the end late cannot order the two. The holder
    /// then keeps the lease, because a later renewal must not be lost.
    /// </summary>
    private static bool IsTooCloseToTell(LeaseWrite end, IEnumerable<LeaseWrite> ofKey, IEnumerable<Disturbance> disturbances)
    {
        var untilHeard = Hiding(end, disturbances).Max(one => one.Lingers.To) - end.Ended;
        return ofKey.Any(write =>
            write.Number is not null && write.Began < end.Began && end.Began - write.Ended < (untilHeard * ClocksApart) + QuestionMax
        );
    }

    /// <summary>
    /// Whether an earlier, unacknowledged request was waiting on a paused node, and may have tracked the lease again after the end.
    /// </summary>
    private static bool IsForgotten(LeaseWrite end, IEnumerable<LeaseWrite> ofKey, History history) =>
        ofKey
            .Where(write => write is { Number: not null, IsAcknowledged: false } && write.Began < end.Began)
            .Any(write =>
                history.Disturbances.Any(one =>
                    one.Kind == DisturbanceKind.Suspend
                    && one.Node == write.Through
                    && one.Span.Meets(new Span(write.Began, write.Ended))
                    && one.Shows.To > end.Began
                )
            );

    /// <summary>
    /// Returns the write after which the old meta must be gone, or null if there is none. That is normally the first acknowledged write
    /// that could reach all holders, because partitioned holders are ordered by term and not by time. An earlier end also counts, because
    /// ends are repeated to unreachable holders, unless the lease was tracked again.
    /// </summary>
    private static LeaseWrite? DecisiveOf(
        IReadOnlyList<LeaseWrite> writes,
        Func<LeaseWrite, bool> isUnheard,
        Func<LeaseWrite, bool> isForgotten
    )
    {
        var open = writes.SkipWhile(write => !write.IsAcknowledged || isUnheard(write)).FirstOrDefault();
        var last = writes.TakeWhile(write => write != open).LastOrDefault(write => write.Number is not null || write.IsAcknowledged);
        return last is { Number: null, IsAcknowledged: true } && !isForgotten(last) ? last : open;
    }

    /// <summary>
    /// Returns each meta that an acknowledged write has replaced or ended, with all later writes. Metas with an unacknowledged write are
    /// skipped, because that write can take effect at any time.
    /// </summary>
    private static IEnumerable<(int Number, Span Asked, IReadOnlyList<LeaseWrite> Writes)> EndsOf(IEnumerable<LeaseWrite> ofKey)
    {
        var writes = ofKey.OrderBy(write => write.Began).ToList();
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

    private static IEnumerable<string> Dead(History history, List<(WatchSession Session, ShownPresence Presence)> shown, TimeSpan end)
    {
        var first = history.FirstShown();
        foreach (var (session, presence) in shown)
        {
            var death = history.Disturbances.FirstOrDefault(one =>
                one.GoneBy is not null && one.Node == presence.Holder && one.Span.From > first[presence.Ref]
            );
            if (death is null)
            {
                continue;
            }

            var late = new Span(death.GoneBy!.Value, session.SpanOf(presence, end).To);
            foreach (var ghost in Later(presence, late).Without(history.DisturbancesAmong(session.Node).Select(one => one.Shows), Moment))
            {
                yield return $"node {session.Node} shows {presence} for {ghost}, after {death}";
            }
        }
    }

    /// <summary>The part of the span in which the presence was shown.</summary>
    private static Span Later(ShownPresence presence, Span late) =>
        late with
        {
            From = presence.From > late.From ? presence.From : late.From,
        };
}
