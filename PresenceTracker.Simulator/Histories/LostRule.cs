namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// Checks that no presence is lost. After an acknowledged track or renewal, every node lists the key until a request ends it. Faults of the
/// listing node, the holder or their link are exempt. A stop or a crash of the holder loses nothing, unless another fault
/// hinders the move of its leases.
/// </summary>
internal static class LostRule
{
    private static readonly TimeSpan Propagation = TimeSpan.FromSeconds(2);

    // Messages from different nodes are not ordered, so the old holder's leave can arrive before the new holder's join.
    private static readonly TimeSpan TakeoverGapMax = TimeSpan.FromSeconds(1);

    // A fault is recorded shortly before it takes effect.
    private static readonly TimeSpan InjectionDelay = TimeSpan.FromSeconds(1);

    public static RuleResult Check(History history, TimeSpan end)
    {
        var sessions = history
            .Sessions.Select(session => (Session: session, ByKey: session.Shown.ToLookup(shown => shown.Key, StringComparer.Ordinal)))
            .ToLookup(session => session.Session.Topic);
        var refHolders = new Holders(history);
        List<string> violations = [];
        var (required, checkedTime) = (TimeSpan.Zero, TimeSpan.Zero);
        foreach (var keyWrites in history.Writes.GroupBy(write => (write.Topic, write.Key)))
        {
            var shown = sessions[keyWrites.Key.Topic]
                .SelectMany(session =>
                    session
                        .ByKey[keyWrites.Key.Key]
                        .Select(presence => (session.Session, Presence: presence, Span: session.Session.SpanOf(presence, end)))
                )
                .ToList();
            var listed = shown.ToLookup(one => one.Session, one => one.Span);
            foreach (var (write, expected) in ExpectedSpans(keyWrites, end))
            {
                var around = new Span(write.Began, expected.To);
                var holding = shown
                    .Where(one => one.Span.Overlaps(around))
                    .SelectMany(one => refHolders.Until(one.Presence, around.To))
                    .ToList();
                var holders = new SortedSet<int>(holding.Select(holder => holder.Node));
                var gap = holders.Count > 1 ? TakeoverGapMax : TimeSpan.Zero;
                foreach (var (session, _) in sessions[keyWrites.Key.Topic])
                {
                    var span = expected.Intersect(session.SpanUntil(end));
                    var exemptions = history
                        .DisturbancesAmong(holders.Append(session.Node))
                        .Where(one =>
                            one.Node == session.Node || !(MustSurvive(write, one, history) || IsStopOfFormerHolder(one, write, holding))
                        )
                        .Select(one => MustSurvive(write, one, history) ? one.EffectSpan : ExemptionOf(one, write, holders));
                    required += span.Length > TimeSpan.Zero ? span.Length : TimeSpan.Zero;
                    foreach (var checkedSpan in span.Subtract(exemptions, TimeSpan.Zero))
                    {
                        checkedTime += checkedSpan.Length;
                        violations.AddRange(
                            checkedSpan
                                .Subtract(listed[session], gap)
                                .Select(lost =>
                                    $"{keyWrites.Key.Topic}/{keyWrites.Key.Key} is lost on node {session.Node} for {lost}, held by "
                                    + $"{string.Join(", ", holders)}, after {write}"
                                )
                        );
                    }
                }
            }
        }

        return new RuleResult(violations, required, checkedTime);
    }

    /// <summary>
    /// Whether the node stopped before the write and has not held the lease since. Another node must then have accepted the write.
    /// </summary>
    private static bool IsStopOfFormerHolder(Disturbance disturbance, LeaseWrite write, IEnumerable<Holder> holding) =>
        disturbance.DetectionDeadline is not null
        && disturbance.Span.From + InjectionDelay < write.Began
        && holding.Where(holder => holder.Node == disturbance.Node).All(holder => holder.Since < disturbance.Span.From + InjectionDelay);

    private static bool MustSurvive(LeaseWrite write, Disturbance stop, History history)
    {
        if (stop.DetectionDeadline is null || history.DisturbancesDuring(stop).Any())
            return false;

        return stop.IsGracefulStop || write.Ended <= stop.Span.From;
    }

    private static Span ExemptionOf(Disturbance disturbance, LeaseWrite write, SortedSet<int> holders) =>
        disturbance.DetectionDeadline is not null
        && holders.Contains(disturbance.Node)
        && disturbance.Span.From + InjectionDelay >= write.Began
            ? disturbance.Span with
            {
                To = TimeSpan.MaxValue,
            }
            : disturbance.EffectSpan;

    /// <summary>Returns each acknowledged write with the time during which it requires all nodes to list the key.</summary>
    private static IEnumerable<(LeaseWrite Write, Span Span)> ExpectedSpans(IEnumerable<LeaseWrite> keyWrites, TimeSpan end)
    {
        var writes = keyWrites.OrderBy(write => write.Began).ToList();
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
