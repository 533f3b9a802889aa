namespace PresenceTracker.Protocol.Messages;

/// <summary>
/// The SignalR groups of one connection, on the node that holds it. Each membership is a last-writer-wins register, so the changes of other
/// nodes can arrive late, twice and in any order. Not thread-safe.
/// </summary>
internal sealed class ConnectionGroups
{
    /// <summary>How many removals a connection remembers. A late add that is older than a forgotten removal is rejected.</summary>
    public const int RemovalsMax = 128;

    private readonly SortedDictionary<string, long> _members = new(StringComparer.Ordinal);

    // Removals store a hash of the group name, so that their memory does not depend on the length of the names.
    private readonly List<(ulong Group, long Stamp)> _removals = [];
    private long _forgottenStamp;

    public IEnumerable<string> Groups => _members.Keys;

    public bool Contains(string group) => _members.ContainsKey(group);

    /// <summary>Returns the timestamp that a change of this group must exceed.</summary>
    public long StampOf(string group) =>
        _members.TryGetValue(group, out var stamp) ? stamp
        : IndexOfRemoval(group) is >= 0 and var index ? _removals[index].Stamp
        : _forgottenStamp;

    /// <summary>Applies a change that is made right now, and is therefore the latest.</summary>
    /// <param name="now">The wall clock, in UTC ticks.</param>
    public void Apply(string group, bool isRemoval, long now) => TryApply(group, isRemoval, StampedGroupChange.Next(now, StampOf(group)));

    /// <summary>Applies a change unless a later one is known. A removal wins a tie.</summary>
    public bool TryApply(string group, bool isRemoval, long stamp)
    {
        var known = StampOf(group);
        if (stamp < known || (stamp == known && !isRemoval))
            return false;

        if (IndexOfRemoval(group) is >= 0 and var index)
            _removals.RemoveAt(index);
        if (!isRemoval)
        {
            _members[group] = stamp;
            return true;
        }

        _members.Remove(group);
        if (_removals.Count == RemovalsMax)
        {
            _forgottenStamp = Math.Max(_forgottenStamp, _removals[0].Stamp);
            _removals.RemoveAt(0);
        }

        _removals.Add((StableHash.Of(group), stamp));
        return true;
    }

    private int IndexOfRemoval(string group)
    {
        if (_removals.Count == 0)
            return -1;

        var hash = StableHash.Of(group);
        return _removals.FindIndex(removal => removal.Group == hash);
    }
}
