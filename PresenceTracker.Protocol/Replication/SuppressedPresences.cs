namespace PresenceTracker.Protocol.Replication;

/// <summary>Live presences of other nodes that are not listed, because another presence has taken their place.</summary>
internal sealed class SuppressedPresences
{
    // A presence expires after one to two periods. One period outlasts the detection of a dead node, and of a dead connection.
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(45);

    private readonly LookupSet<Presence> _replaced = new(ReferenceEqualityComparer.Instance);
    private LookupSet<Presence> _current = new(ReferenceEqualityComparer.Instance);
    private LookupSet<Presence> _earlier = new(ReferenceEqualityComparer.Instance);
    private MonotonicTime _periodEnd;

    public MonotonicTime? NextDeadline => IsEmpty ? null : _periodEnd;

    private bool IsEmpty => _current.Count + _earlier.Count == 0;

    /// <summary>
    /// Adds a presence whose client has made a later attempt. Its own node ends it when it lists that attempt too, or when the connection
    /// times out. If neither happens, it is listed again, so that all nodes agree.
    /// </summary>
    public void Add(Presence presence) => _current.Add(presence);

    /// <summary>Adds a presence whose user has reconnected elsewhere. It stays until its node is down, or responds again.</summary>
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
