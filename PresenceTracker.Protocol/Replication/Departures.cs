namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// While this node catches up with another node's changes, an entry can be removed before it is known whether the presence was updated or
/// has left. Such a departure is awaited: it stays listed until an entry with the same id (topic, key and owner) and a later dot shows an
/// update, or until the catch-up ends, which means a leave. A dot is the sequence number of a write. Departures that are not awaited only
/// keep late messages from restoring older dots. Empty outside a catch-up.
/// </summary>
internal sealed class Departures
{
    // Each dot is one operation on one presence, so no two departures have the same dot.
    private readonly SortedDictionary<ulong, Departure> _byDot = [];
    private readonly LookupTable<Presence, Departure> _byId = new(PresenceIdentity.Comparer);

    /// <summary>Records a presence that was removed from the entries. Readers keep it for now.</summary>
    /// <param name="dot">The latest known dot of the presence: its own, or the dot of an update whose entry has not arrived.</param>
    public void Await(Presence presence, ulong dot, bool isShown) => Add(new Departure(presence, dot, IsAwaited: true, isShown));

    /// <summary>Remembers that every dot of the presence below <paramref name="dot"/> is dead (updated or removed).</summary>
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

/// <param name="Presence">A presence of the id.</param>
/// <param name="Dot">The latest known dot of the id. All dots below it are dead.</param>
/// <param name="IsAwaited">Whether it is still unknown if the presence was updated or has left.</param>
/// <param name="IsShown">Whether readers still see the presence.</param>
internal sealed record Departure(Presence Presence, ulong Dot, bool IsAwaited, bool IsShown);
