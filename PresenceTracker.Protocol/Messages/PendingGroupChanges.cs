namespace PresenceTracker.Protocol.Messages;

/// <summary>A call that adds a connection on another node to a SignalR group, or removes it.</summary>
/// <param name="Stamp">Orders the changes of one connection and group. See <see cref="Next"/>.</param>
internal sealed record StampedGroupChange(string Connection, string Group, bool IsRemoval, long Stamp)
{
    /// <summary>
    /// A hybrid logical clock (Kulkarni et al., 2014): the wall clock in UTC ticks, or one tick above the known stamp if that is later.
    /// Deviation: each pair of connection and group has its own clock, so a node with a wrong clock affects only the pairs it changes.
    /// </summary>
    internal static long Next(long now, long known) => Math.Max(now, known + 1);
}

/// <summary>
/// The group changes of this node for connections that no reachable node holds. A paused or partitioned node may hold them, so they are
/// kept for as long as a node is missing, and repeated when one returns. See <see cref="ConnectionGroups"/> for the receiving side.
/// Not thread-safe.
/// </summary>
internal sealed class PendingGroupChanges(long bytesMax)
{
    // The objects and the tree node of one change.
    private const int EntryBytes = 200;

    // A node that has just returned can miss a repeat, so there are several: after 0, 1, 5, 21 and 85 seconds.
    private const int BackoffFactor = 3;
    private static readonly TimeSpan BackoffMin = TimeSpan.FromSeconds(1);

    // If no node has been missing for this long, a connection that no node holds has ended.
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromMinutes(5);

    private readonly SortedDictionary<Key, StampedGroupChange> _changes = [];
    private MonotonicTime _keepUntil;
    private (MonotonicTime At, MonotonicTime NextRepeat)? _return;

    /// <summary>The estimated memory of all changes.</summary>
    public long Bytes { get; private set; }

    /// <summary>Stamps a call that is in progress.</summary>
    /// <param name="now">The wall clock, in UTC ticks.</param>
    /// <param name="rejectedFor">The stamp for which the connection's node has rejected the previous attempt; otherwise 0.</param>
    public StampedGroupChange Stamp(string connection, string group, bool isRemoval, long now, long rejectedFor)
    {
        var known = _changes.TryGetValue(new Key(connection, group), out var pending) ? pending.Stamp : 0;
        return new StampedGroupChange(connection, group, isRemoval, StampedGroupChange.Next(now, Math.Max(known, rejectedFor)));
    }

    /// <summary>No reachable node holds the connection of this change. Keeps the change if another node may hold it.</summary>
    /// <param name="isNodeMissing">Whether a node is suspect or down, or the link to it is broken.</param>
    /// <returns>False if the call must fail, because a node is missing and there is no room for the change.</returns>
    public bool NotFound(StampedGroupChange change, MonotonicTime now, bool isNodeMissing)
    {
        if (isNodeMissing)
            NodeLost(now);
        if (now >= _keepUntil)
            return true;

        if (!_changes.TryGetValue(KeyOf(change), out var pending))
        {
            if (Bytes + SizeOf(change) > bytesMax)
                return !isNodeMissing;

            Bytes += SizeOf(change);
        }

        if (pending is null || pending.Stamp < change.Stamp)
            _changes[KeyOf(change)] = change;
        return true;
    }

    /// <summary>The connection's node has applied the change, or knows a later one.</summary>
    public void Confirm(StampedGroupChange change)
    {
        if (!_changes.TryGetValue(KeyOf(change), out var pending) || pending.Stamp > change.Stamp)
            return;

        _changes.Remove(KeyOf(change));
        Bytes -= SizeOf(change);
    }

    public void NodeLost(MonotonicTime now) => _keepUntil = now + QuietPeriod;

    public void NodeReturned(MonotonicTime now) => (_keepUntil, _return) = (now + QuietPeriod, (now, now));

    /// <summary>Returns the changes to repeat now. Call this regularly while <see cref="Bytes"/> is above zero.</summary>
    /// <inheritdoc cref="NotFound" path="/param"/>
    public IReadOnlyList<StampedGroupChange> Tick(MonotonicTime now, bool isNodeMissing)
    {
        if (isNodeMissing)
            NodeLost(now);
        if (_return is var (at, nextRepeat) && now >= nextRepeat)
        {
            _return = now - at < QuietPeriod ? (at, now + BackoffMin + ((now - at) * BackoffFactor)) : null;
            if (_return is not null)
                return [.. _changes.Values];
        }

        if (now >= _keepUntil)
        {
            _changes.Clear();
            Bytes = 0;
        }

        return [];
    }

    private static Key KeyOf(StampedGroupChange change) => new(change.Connection, change.Group);

    private static long SizeOf(StampedGroupChange change) => EntryBytes + (sizeof(char) * (change.Connection.Length + change.Group.Length));

    private readonly record struct Key(string Connection, string Group) : IComparable<Key>
    {
        public int CompareTo(Key other) =>
            string.CompareOrdinal(Connection, other.Connection) is not 0 and var order ? order : string.CompareOrdinal(Group, other.Group);
    }
}
