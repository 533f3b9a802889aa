namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// The presences whose leave is delayed ("held"): they stay listed until a deadline, unless the caller removes them earlier. A presence is
/// held because its connection broke, because its replacement has not arrived yet, or because its node is gone. Only the last kind has
/// <c>Hidden</c>, the state of that node's presences, and it differs in two ways. Its deadline can be extended while the node's users
/// reconnect. And it leaves with <c>Hidden.Reason</c>, which can change during the hold: a node declared down may still announce a leave.
/// </summary>
internal sealed class Holds
{
    private readonly LookupTable<Presence, Hold> _byPresence = new(ReferenceEqualityComparer.Instance);
    private readonly LookupTable<Presence, KeyPresences> _byId = new(PresenceIdentity.Comparer);
    private readonly LookupTable<(string Topic, string Key), int> _countByKey = new();
    private readonly SortedDictionary<(MonotonicTime Deadline, ulong Order), Presence> _byDeadline = [];
    private ulong _order;

    public MonotonicTime? NextDeadline => _byDeadline.Count == 0 ? null : _byDeadline.Keys.First().Deadline;

    public void Add(Presence presence, MonotonicTime deadline, LeaveReason reason, Visibility? hidden = null)
    {
        Remove(presence);
        Add(presence, new Hold((deadline, ++_order), reason, hidden));
    }

    public void Move(Presence previous, Presence presence)
    {
        if (_byPresence.TryGet(previous, out var hold))
        {
            Remove(previous);
            Add(presence, hold);
        }
    }

    public bool Contains(Presence presence) => _byPresence.Contains(presence);

    public LeaveReason? ReasonOf(Presence presence) => _byPresence.TryGet(presence, out var hold) ? hold.Reason : null;

    public ImmutableArray<Presence> Of(NodeId process) => [.. _byDeadline.Values.Where(presence => presence.Node.IsSameProcess(process))];

    /// <summary>The held presences with this id. There are several only if the id was tracked on several nodes.</summary>
    public KeyPresences WithId(PresenceId id) => _byId.Find(id);

    public int CountOf(string topic, string key) => _countByKey.Count > 0 && _countByKey.TryGet((topic, key), out var count) ? count : 0;

    /// <returns>The reason with which the presence would have left at the deadline; null if it was not held.</returns>
    public LeaveReason? Remove(Presence presence)
    {
        if (!_byPresence.Remove(presence, out var hold))
        {
            return null;
        }

        _byDeadline.Remove(hold.Position);
        if (--_countByKey.GetOrAddRef((presence.Topic, presence.Key)) == 0)
        {
            _countByKey.Remove((presence.Topic, presence.Key));
        }

        ref var sameId = ref _byId.GetOrAddRef(presence);
        sameId = sameId.Without(presence);
        if (sameId.Count == 0)
        {
            _byId.Remove(presence);
        }

        return hold.Hidden?.Reason ?? hold.Reason;
    }

    /// <summary>Removes and returns one presence whose deadline has passed, with the reason for its leave.</summary>
    /// <param name="extension">Asked only if the presence's node is gone. Returns a later deadline, or null to let it leave.</param>
    public (Presence Presence, LeaveReason Reason)? TakeExpired(MonotonicTime now, Func<Presence, MonotonicTime?> extension)
    {
        while (NextDeadline <= now)
        {
            var presence = _byDeadline.Values.First();
            if (_byPresence.TryGet(presence, out var hold) && hold.Hidden is { } hidden && extension(presence) is { } until && until > now)
                Add(presence, until, hidden.Reason, hidden);
            else
                return (presence, Remove(presence)!.Value);
        }

        return null;
    }

    private void Add(Presence presence, Hold hold)
    {
        _byPresence[presence] = hold;
        _byDeadline[hold.Position] = presence;
        _countByKey.GetOrAddRef((presence.Topic, presence.Key))++;
        ref var sameId = ref _byId.GetOrAddRef(presence);
        sameId = sameId.With(presence);
    }

    private readonly record struct Hold((MonotonicTime Deadline, ulong Order) Position, LeaveReason Reason, Visibility? Hidden);
}
