namespace PresenceTracker.Protocol.Replication;

/// <summary>Live presences of other nodes that are hidden from readers, because their user has reconnected and has a newer one.</summary>
/// <remarks>The caller lists the presences that the <c>Take</c> methods return again.</remarks>
internal sealed class SuppressedPresences
{
    // Added presences move from _current to _earlier at the end of a period, and expire at the end of the next. One period outlasts the
    // detection of a dead node, and of a dead connection. Those in _replaced never expire.
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(45);

    private readonly LookupSet<Presence> _replaced = new(ReferenceEqualityComparer.Instance);
    private LookupSet<Presence> _current = new(ReferenceEqualityComparer.Instance);
    private LookupSet<Presence> _earlier = new(ReferenceEqualityComparer.Instance);
    private MonotonicTime _periodEnd;

    public MonotonicTime? NextDeadline => IsEmpty ? null : _periodEnd;

    private bool IsEmpty => _current.Count + _earlier.Count == 0;

    /// <summary>
    /// Hides a presence whose client has opened a newer connection. Its own node ends it when it sees the newer presence too, or when the
    /// old connection times out. If neither happens, it expires here and is listed again, so that all nodes agree.
    /// </summary>
    public void Add(Presence presence) => _current.Add(presence);

    /// <summary>Hides a presence of a failing node whose user has joined on another, until that node is down or responds again.</summary>
    public void AddReplaced(Presence presence) => _replaced.Add(presence);

    public bool Contains(Presence presence) => _current.Contains(presence) || _earlier.Contains(presence) || _replaced.Contains(presence);

    public bool Remove(Presence presence) => RemoveFromItsSet(presence) is not null;

    /// <summary>Suppresses an updated presence until the same deadline, if its previous version is suppressed.</summary>
    public bool TryMove(Presence previous, Presence presence) => RemoveFromItsSet(previous)?.Add(presence) == true;

    public List<Presence> TakeReplaced(ulong process)
    {
        var taken = _replaced.Sorted(
            presence => presence.Node.Incarnation.ProcessId == process ? new[] { presence } : [],
            presence => (presence.Replica, presence.Dot)
        );
        taken.ForEach(presence => _replaced.Remove(presence));
        return taken;
    }

    public List<Presence> TakeExpired(MonotonicTime now)
    {
        if (IsEmpty || now < _periodEnd)
            return [];

        var expired = _earlier.Sorted(presence => new[] { presence }, presence => (presence.Replica, presence.Dot));
        (_earlier, _current, _periodEnd) = (_current, new LookupSet<Presence>(ReferenceEqualityComparer.Instance), now + Period);
        return expired;
    }

    private LookupSet<Presence>? RemoveFromItsSet(Presence presence) =>
        IsEmpty && _replaced.Count == 0 ? null
        : _current.Remove(presence) ? _current
        : _earlier.Remove(presence) ? _earlier
        : _replaced.Remove(presence) ? _replaced
        : null;
}
