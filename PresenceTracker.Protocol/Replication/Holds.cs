namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Presences whose leave is delayed ("held") because their connection broke, their node is gone, or the presence that replaces them has not
/// arrived yet. They stay listed until a deadline, or until another presence takes their place.
/// </summary>
internal sealed class Holds
{
    private readonly LookupTable<Presence, Hold> _byPresence = new(ReferenceEqualityComparer.Instance);
    private readonly LookupTable<(string Topic, string Key), int> _countByKey = new();
    private readonly SortedDictionary<(MonotonicTime Deadline, ulong Order), Presence> _byDeadline = [];
    private ulong _order;

    public MonotonicTime? NextDeadline
    {
        get
        {
            foreach (var ((deadline, _), _) in _byDeadline)
            {
                return deadline;
            }

            return null;
        }
    }

    /// <param name="reason">Why the presence leaves at the deadline.</param>
    public void Add(Presence presence, MonotonicTime deadline, LeaveReason reason) =>
        Add(presence, new Hold((deadline, ++_order), reason, Hidden: null));

    /// <param name="hidden">Tracks the unlisting of a departed node's presences. It supplies the leave reason at the deadline.</param>
    public void Add(Presence presence, MonotonicTime deadline, Visibility hidden) =>
        Add(presence, new Hold((deadline, ++_order), hidden.Reason, hidden));

    /// <summary>Moves the hold to the updated presence and keeps its deadline.</summary>
    public void Move(Presence previous, Presence presence)
    {
        if (_byPresence.Remove(previous, out var hold))
        {
            _byPresence[presence] = hold;
            _byDeadline[hold.Position] = presence;
        }
    }

    public bool Contains(Presence presence) => _byPresence.Contains(presence);

    /// <summary>Why the presence is held; null if it is not held.</summary>
    public LeaveReason? ReasonOf(Presence presence) => _byPresence.TryGet(presence, out var hold) ? hold.Reason : null;

    public ImmutableArray<Presence> Of(NodeId process) =>
        [
            .. _byDeadline.Values.Where(presence =>
                presence.Node.Address == process.Address && presence.Node.Incarnation.ProcessId == process.Incarnation.ProcessId
            ),
        ];

    /// <summary>How many presences of a key in a topic are held.</summary>
    public int CountOf(string topic, string key) => _countByKey.Count > 0 && _countByKey.TryGet((topic, key), out var count) ? count : 0;

    /// <summary>Ends the hold, and returns the reason with which the presence would have left at the deadline.</summary>
    public bool Remove(Presence presence, out LeaveReason reason)
    {
        if (!_byPresence.Remove(presence, out var hold))
        {
            reason = default;
            return false;
        }

        _byDeadline.Remove(hold.Position);
        if (CountOf(presence.Topic, presence.Key) is var count && count == 1)
        {
            _countByKey.Remove((presence.Topic, presence.Key));
        }
        else
        {
            _countByKey[(presence.Topic, presence.Key)] = count - 1;
        }

        reason = hold.Hidden?.Reason ?? hold.Reason;
        return true;
    }

    /// <summary>Removes and returns one hold whose grace is over, with the reason for its leave.</summary>
    /// <param name="extension">Returns a new deadline for a presence of a departed node, or null.</param>
    public bool TryTakeExpired(MonotonicTime now, Func<Presence, MonotonicTime?> extension, out Presence presence, out LeaveReason reason)
    {
        while (NextDeadline <= now)
        {
            presence = _byDeadline.Values.First();
            if (_byPresence.TryGet(presence, out var hold) && hold.Hidden is { } hidden && extension(presence) is { } until && until > now)
                Add(presence, until, hidden);
            else
                return Remove(presence, out reason);
        }

        presence = null!;
        reason = default;
        return false;
    }

    private void Add(Presence presence, Hold hold)
    {
        Remove(presence, out _);
        _byPresence[presence] = hold;
        _byDeadline[hold.Position] = presence;
        _countByKey[(presence.Topic, presence.Key)] = CountOf(presence.Topic, presence.Key) + 1;
    }

    private readonly record struct Hold((MonotonicTime Deadline, ulong Order) Position, LeaveReason Reason, Visibility? Hidden);
}
