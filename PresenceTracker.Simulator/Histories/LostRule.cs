namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// Checks that no presence is lost. After an acknowledged track or renewal, every node lists the key until a request ends it. Faults of the
/// listing node, the holder or their link are exempt. If the holder stops, the key may be missing until its next renewal.
/// </summary>
internal static class LostRule
{
    private static readonly TimeSpan Propagation = TimeSpan.FromSeconds(2);

    // Messages from different nodes are not ordered, so the old holder's leave can arrive before the new holder's join.
    private static readonly TimeSpan Gap = TimeSpan.FromSeconds(1);

    // A fault is recorded shortly before it takes effect.
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(1);

    public static Verdict Judge(History history, TimeSpan end)
    {
        var sessions = history
            .Sessions.Select(session => (Session: session, ByKey: session.Shown.ToLookup(shown => shown.Key, StringComparer.Ordinal)))
            .ToLookup(session => session.Session.Topic);
        var first = history.FirstShown();
        List<string> breaches = [];
        var (required, judged) = (TimeSpan.Zero, TimeSpan.Zero);
        foreach (var ofKey in history.Writes.GroupBy(write => (write.Topic, write.Key)))
        {
            var shown = sessions[ofKey.Key.Topic]
                .SelectMany(session =>
                    session
                        .ByKey[ofKey.Key.Key]
                        .Select(presence => (session.Session, Presence: presence, Span: session.Session.SpanOf(presence, end)))
                )
                .ToList();
            var listed = shown.ToLookup(one => one.Session, one => one.Span);
            foreach (var (write, kept) in Kept(ofKey, end))
            {
                var around = new Span(write.Began, kept.To);
                var holding = shown.Where(one => one.Span.Meets(around)).ToList();
                var holders = new SortedSet<int>(holding.Select(one => one.Presence.Holder));
                var gap = holders.Count > 1 ? Gap : TimeSpan.Zero;
                foreach (var (session, _) in sessions[ofKey.Key.Topic])
                {
                    var span = kept.Within(session.SpanUntil(end));
                    var excuses = history
                        .DisturbancesAmong(holders.Append(session.Node))
                        .Where(one => one.Node == session.Node || !IsPast(one, write, holding.Select(other => other.Presence), first))
                        .Select(one => ExcuseOf(one, write, holders));
                    required += span.Length > TimeSpan.Zero ? span.Length : TimeSpan.Zero;
                    foreach (var judgedSpan in span.Without(excuses, TimeSpan.Zero))
                    {
                        judged += judgedSpan.Length;
                        breaches.AddRange(
                            judgedSpan
                                .Without(listed[session], gap)
                                .Select(lost =>
                                    $"{ofKey.Key.Topic}/{ofKey.Key.Key} is lost on node {session.Node} for {lost}, held by "
                                    + $"{string.Join(", ", holders)}, after {write}"
                                )
                        );
                    }
                }
            }
        }

        return new Verdict(breaches, required, judged);
    }

    /// <summary>
    /// Whether the node stopped before the write and has not held the lease since. Another node must then have accepted the write.
    /// </summary>
    private static bool IsPast(
        Disturbance disturbance,
        LeaseWrite write,
        IEnumerable<ShownPresence> holding,
        SortedDictionary<string, TimeSpan> first
    ) =>
        disturbance.GoneBy is not null
        && disturbance.Span.From + Moment < write.Began
        && holding
            .Where(presence => presence.Holder == disturbance.Node)
            .All(presence => first[presence.Ref] < disturbance.Span.From + Moment);

    private static Span ExcuseOf(Disturbance disturbance, LeaseWrite write, SortedSet<int> holders) =>
        disturbance.GoneBy is not null && holders.Contains(disturbance.Node) && disturbance.Span.From + Moment >= write.Began
            ? disturbance.Span with
            {
                To = TimeSpan.MaxValue,
            }
            : disturbance.Shows;

    /// <summary>Returns each acknowledged write with the time during which it requires all nodes to list the key.</summary>
    private static IEnumerable<(LeaseWrite Write, Span Span)> Kept(IEnumerable<LeaseWrite> ofKey, TimeSpan end)
    {
        var writes = ofKey.OrderBy(write => write.Began).ToList();
        for (var index = 0; index < writes.Count; index++)
        {
            var write = writes[index];
            if (!write.IsAcknowledged || write.Number is null)
            {
                continue;
            }

            // The span ends when the next renewal has propagated, or when an end is requested, even without an acknowledgement.
            var ended = writes.Skip(index + 1).FirstOrDefault(later => later.Number is null)?.Began ?? end;
            var renewed =
                writes.Skip(index + 1).FirstOrDefault(later => later is { IsAcknowledged: true, Number: not null })?.Ended + Propagation
                ?? end;
            yield return (write, new Span(write.Ended + Propagation, new[] { ended, renewed, write.Began + LeaseWrite.Lease, end }.Min()));
        }
    }
}
