namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// The nodes that clients saw as the holder of each ref. A lease keeps its ref in a handover, a takeover or an adoption. The move causes no
/// event, so only a later list or state names the new holder.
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

    /// <summary>The refs that several nodes held, although none of those nodes stopped or was unreachable in the meantime.</summary>
    public IEnumerable<IGrouping<string, Holder>> Unexplained =>
        _byRef.Where(holders => holders.Count() > 1 && !MayHaveMoved(holders, holders.Max(holder => holder.Since)));

    /// <summary>The holder with which the presence was shown, and those to which the lease may have moved by the given time.</summary>
    public IEnumerable<Holder> Until(ShownPresence presence, TimeSpan time) =>
        MayHaveMoved(_byRef[presence.Ref], time)
            ? _byRef[presence.Ref]
            : _byRef[presence.Ref].Where(holder => holder.Node == presence.Holder);

    // An isolated node adopts the leases of all others, and a renewal takes a lease over across a broken link. So a fault of any holder, or
    // of the link between two, can explain a move.
    private bool MayHaveMoved(IEnumerable<Holder> holders, TimeSpan until)
    {
        var since = holders.Min(holder => holder.Since);
        return _history
            .DisturbancesAmong(holders.Select(holder => holder.Node))
            .Any(one => one.Span.From <= until && since <= one.StalePresenceSpan.To);
    }
}

/// <param name="Since">When a client first saw the ref with this node.</param>
internal readonly record struct Holder(int Node, TimeSpan Since);

/// <summary>The node that a list named as the holder of a ref.</summary>
internal readonly record struct SeenHolder(string Ref, int Node, TimeSpan At);
