namespace PresenceTracker.Protocol.LastSeen;

/// <summary>
/// Provisional last-seen times: when this node saw users of other nodes leave. They answer reads until the user's own node has written the
/// time to the replicated table. They expire in bulk, in two generations, so that adding one costs a single look-up.
/// </summary>
internal sealed class UnreportedLeaves
{
    private OrderedDictionary<string, SeenLeave> _young = [];
    private OrderedDictionary<string, SeenLeave> _old = [];

    public int CurrentGenerationCount => _young.Count;

    public bool IsEmpty => _young.Count + _old.Count == 0;

    public IEnumerable<KeyValuePair<string, SeenLeave>> All => _old.Concat(_young);

    public void Add(string key, SeenLeave leave) => _young[key] = leave;

    /// <returns>The key's last leave that this node saw; null if that was not recently.</returns>
    public SeenLeave? Find(string key) => _young.TryGetValue(key, out var leave) || _old.TryGetValue(key, out leave) ? leave : null;

    /// <summary>Begins a new generation. Returns the expired one, so that the caller can write the times that no node reported.</summary>
    public IEnumerable<KeyValuePair<string, SeenLeave>> Rotate()
    {
        var expired = _old;
        (_old, _young) = (_young, []);
        return expired;
    }
}

/// <param name="Node">The node that held the presence.</param>
/// <param name="Since">When the presence began, in UTC ticks.</param>
/// <param name="At">When this node saw it leave, in UTC ticks.</param>
internal readonly record struct SeenLeave(NodeId Node, long Since, long At);
