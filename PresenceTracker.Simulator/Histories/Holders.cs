namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// The nodes that clients saw as the holder of each ref. A lease keeps its ref in a handover, and the move causes no event, so only a later
/// list or state names the new holder.
/// </summary>
internal sealed class Holders
{
    private readonly History _history;
    private readonly ILookup<string, Holder> _byRef;

    public Holders(History history)
    {
        _history = history;
        _byRef = history
            .Sessions.SelectMany(session => session.Shown, (_, shown) => new SeenHolder(shown.Ref, shown.Holder, shown.From))
            .Concat(history.SeenHolders)
            .GroupBy(seen => (seen.Ref, seen.Node))
            .ToLookup(same => same.Key.Ref, same => new Holder(same.Key.Node, same.Min(seen => seen.At)), StringComparer.Ordinal);
    }

    /// <summary>The refs that several nodes held, although none of those nodes stopped gracefully in the meantime.</summary>
    public IEnumerable<IGrouping<string, Holder>> Unexplained =>
        _byRef.Where(holders =>
            holders.Count() > 1
            && !holders.Any(holder => HasHandedOver(holder.Node, new Span(holder.Since, holders.Max(other => other.Since))))
        );

    /// <summary>The holder with which the presence was shown.</summary>
    public Holder First(ShownPresence presence) => _byRef[presence.Ref].Single(holder => holder.Node == presence.Holder);

    /// <summary>The holder with which the presence was shown, and those that it had handed the lease to by the given time.</summary>
    public IEnumerable<Holder> Until(ShownPresence presence, TimeSpan time) =>
        First(presence) is var first && HasHandedOver(first.Node, new Span(first.Since, time)) ? _byRef[presence.Ref] : [first];

    private bool HasHandedOver(int node, Span span) =>
        _history.Disturbances.Any(one => one.IsGracefulStop && one.Node == node && one.Span.From <= span.To && span.From <= one.Span.To);
}

/// <param name="Since">When a client first saw the ref with this node.</param>
internal readonly record struct Holder(int Node, TimeSpan Since);

/// <summary>The node that a list named as the holder of a ref.</summary>
internal readonly record struct SeenHolder(string Ref, int Node, TimeSpan At);
