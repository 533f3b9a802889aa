namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// The presences that were removed from this node's copy of another node's data while that copy is catching up; otherwise empty. Writes
/// can arrive out of order. A dot is the sequence number of a write, and an id is (topic, key, owner). Each id has one of two records.
/// <em>Awaited</em>: the old version is gone, but its fate is unknown, so readers who saw it still see it. A later version of the id makes
/// it an update. The record of its final removal, or the end of the catch-up, makes it a leave.
/// <em>Dead</em> (not awaited): readers no longer see it. The record only keeps a late message from restoring an older version.
/// </summary>
internal sealed class Departures
{
    // Each dot is one operation on one presence, so no two departures have the same dot.
    private readonly SortedDictionary<ulong, Departure> _byDot = [];
    private readonly LookupTable<Presence, Departure> _byId = new(PresenceIdentity.Comparer);

    /// <param name="dot">The latest known dot of the presence: its own, or the dot of an update whose entry has not arrived.</param>
    public void Await(Presence presence, ulong dot, bool isShown) => Add(new Departure(presence, dot, IsAwaited: true, isShown));

    public void MarkDead(Presence presence, ulong dot) => Add(new Departure(presence, dot, IsAwaited: false, IsShown: false));

    public Presence? GetShown(PresenceId id) => _byId.Find(id) is { IsShown: true } departure ? departure.Presence : null;

    /// <summary>Whether a later dot of the same id is known.</summary>
    public bool IsDead(Presence entry) => _byId.TryGet(entry, out var known) && entry.Dot < known.Dot;

    /// <summary>Removes the departure with this presence's id, because a later dot has arrived. Returns it only if awaited.</summary>
    public Departure? Take(Presence presence) =>
        _byId.Remove(presence, out var departure) && _byDot.Remove(departure.Dot) && departure.IsAwaited ? departure : null;

    public Departure? TakeByDot(ulong dot) =>
        _byDot.TryGetValue(dot, out var departure) && departure.IsAwaited ? Take(departure.Presence) : null;

    public IReadOnlyCollection<Departure> All => _byDot.Values;

    /// <summary>
    /// Returns the presences that readers still see, in dot order, because the other node's presences are being hidden or replaced. They
    /// are no longer awaited, but their older dots stay known as dead.
    /// </summary>
    public List<Presence> TakeShown()
    {
        var shown = _byDot.Values.Where(departure => departure.IsShown).ToList();
        shown.ForEach(departure => MarkDead(departure.Presence, departure.Dot));
        return shown.ConvertAll(departure => departure.Presence);
    }

    public void Clear()
    {
        _byDot.Clear();
        _byId.Clear();
    }

    private void Add(Departure departure)
    {
        Take(departure.Presence);
        _byDot[departure.Dot] = departure;
        _byId[departure.Presence] = departure;
    }
}

/// <param name="Dot">The latest known dot of the presence's id. All versions below it are outdated.</param>
/// <param name="IsShown">Whether readers still see the presence. Only an awaited one can be shown.</param>
internal sealed record Departure(Presence Presence, ulong Dot, bool IsAwaited, bool IsShown);
