namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// The presences whose leave is delayed ("held"): they stay listed until a deadline, unless the caller removes them earlier. A presence is
/// held because its connection broke, because its replacement has not arrived yet, or because its node is gone. Only the last kind has
/// <c>Hidden</c>, the state of that node's presences. It leaves with <c>Hidden.Reason</c>, which can change during the hold: a node
/// declared down may still announce a leave. The deadline of the first and the last kind can be extended while users reconnect.
/// </summary>
internal sealed class Holds
{
    private readonly LookupTable<Presence, Hold> _byPresence = new(ReferenceEqualityComparer.Instance);
    private readonly LookupTable<Presence, KeyPresences> _byId = new(PresenceIdentity.Comparer);

    // The presences that a join of their key can replace. Held leases are not among them, so a join never has to skip those.
    private readonly LookupTable<(string Topic, string Key, bool IsInvisible), Replaceable> _byKey = new();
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

    public void MoveDeadline(Presence presence, MonotonicTime deadline)
    {
        if (_byPresence.TryGet(presence, out var hold))
            Add(presence, deadline, hold.Reason, hold.Hidden);
    }

    public bool Contains(Presence presence) => _byPresence.Contains(presence);

    public LeaveReason? ReasonOf(Presence presence) => _byPresence.TryGet(presence, out var hold) ? hold.Reason : null;

    public ImmutableArray<Presence> Of(NodeId process) => [.. _byDeadline.Values.Where(presence => presence.Node.IsSameProcess(process))];

    /// <summary>The held presences with this id. There are several only if the id was tracked on several nodes.</summary>
    public KeyPresences WithId(PresenceId id) => _byId.Find(id);

    /// <summary>Whether a presence that joins may take the place of a held one.</summary>
    public bool HasAnyFor(Presence joined) => _byId.Count > 0 && (_byKey.Contains(KeyOf(joined)) || _byId.Contains(joined));

    /// <summary>
    /// Returns the held presences that a join of their key ends. A lease stays, because its program may renew it through another node. A
    /// presence of the same remote process stays too, because that process is back and reports its own leaves. A presence that only waits
    /// for a successor has already ended, so any join replaces it.
    /// </summary>
    public KeyPresences ReplacedBy(Presence joined, ReplicaId self)
    {
        _byKey.TryGet(KeyOf(joined), out var held);
        return held
            .InLeaveGrace.OfReplicas(replica => replica == self || replica.Node.Incarnation.ProcessId != joined.Node.Incarnation.ProcessId)
            .Aggregate(held.Ended, (all, presence) => all.With(presence));
    }

    /// <returns>The reason with which the presence would have left at the deadline; null if it was not held.</returns>
    public LeaveReason? Remove(Presence presence)
    {
        if (!_byPresence.Remove(presence, out var hold))
        {
            return null;
        }

        _byDeadline.Remove(hold.Position);
        EditReplaceable(presence, hold.Reason, static (all, one) => all.Without(one));

        ref var sameId = ref _byId.GetOrAddRef(presence);
        sameId = sameId.Without(presence);
        if (sameId.Count == 0)
        {
            _byId.Remove(presence);
        }

        return hold.Hidden?.Reason ?? hold.Reason;
    }

    /// <summary>Removes and returns one presence whose deadline has passed, with the reason for its leave.</summary>
    /// <param name="extension">Asked for a presence in its leave grace. Returns a later deadline, or null to let it leave.</param>
    public (Presence Presence, LeaveReason Reason)? TakeExpired(MonotonicTime now, Func<Presence, MonotonicTime?> extension)
    {
        while (NextDeadline <= now)
        {
            var presence = _byDeadline.Values.First();
            _byPresence.TryGet(presence, out var hold);
            if (hold.Reason != LeaveReason.Replaced && extension(presence) is { } until && until > now)
                Add(presence, until, hold.Hidden?.Reason ?? hold.Reason, hold.Hidden);
            else
                return (presence, Remove(presence)!.Value);
        }

        return null;
    }

    // A join replaces only presences of its own visibility. An early leave would reveal that a user has come back invisibly.
    private static (string, string, bool) KeyOf(Presence presence) => (presence.Topic, presence.Key, presence.IsInvisible);

    private void EditReplaceable(Presence presence, LeaveReason reason, Func<KeyPresences, Presence, KeyPresences> edit)
    {
        var hasEnded = reason == LeaveReason.Replaced;
        if (!hasEnded && presence.Term > 0)
            return;

        ref var held = ref _byKey.GetOrAddRef(KeyOf(presence));
        held = hasEnded ? held with { Ended = edit(held.Ended, presence) } : held with { InLeaveGrace = edit(held.InLeaveGrace, presence) };
        if (held == default)
            _byKey.Remove(KeyOf(presence));
    }

    private void Add(Presence presence, Hold hold)
    {
        _byPresence[presence] = hold;
        _byDeadline[hold.Position] = presence;
        EditReplaceable(presence, hold.Reason, static (all, one) => all.With(one));
        ref var sameId = ref _byId.GetOrAddRef(presence);
        sameId = sameId.With(presence);
    }

    private readonly record struct Replaceable(KeyPresences Ended, KeyPresences InLeaveGrace);

    private readonly record struct Hold((MonotonicTime Deadline, ulong Order) Position, LeaveReason Reason, Visibility? Hidden);
}
