namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Presences of other nodes that are not listed, because a later attempt of their client was. Their own node ends them when it lists that
/// attempt too, or when their connection times out. If neither happens, they are listed again, so that all nodes agree.
/// </summary>
internal sealed class SuppressedPresences
{
    // A presence expires after one to two periods. One period outlasts the detection of a dead node, and of a dead connection.
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(45);

    private LookupSet<Presence> _current = new(ReferenceEqualityComparer.Instance);
    private LookupSet<Presence> _earlier = new(ReferenceEqualityComparer.Instance);
    private MonotonicTime _periodEnd;

    public MonotonicTime? NextDeadline => IsEmpty ? null : _periodEnd;

    private bool IsEmpty => _current.Count + _earlier.Count == 0;

    public void Add(Presence presence) => _current.Add(presence);

    public bool Remove(Presence presence) => !IsEmpty && (_current.Remove(presence) || _earlier.Remove(presence));

    /// <summary>Suppresses an updated presence until the same deadline, if its previous version is suppressed.</summary>
    public bool TryMove(Presence previous, Presence presence) =>
        !IsEmpty && (_current.Remove(previous) ? _current.Add(presence) : _earlier.Remove(previous) && _earlier.Add(presence));

    public List<Presence> TakeExpired(MonotonicTime now)
    {
        if (IsEmpty || now < _periodEnd)
            return [];

        var expired = _earlier.Sorted(presence => new[] { presence }, presence => (presence.Replica, presence.Dot));
        (_earlier, _current, _periodEnd) = (_current, new LookupSet<Presence>(ReferenceEqualityComparer.Instance), now + Period);
        return expired;
    }
}
