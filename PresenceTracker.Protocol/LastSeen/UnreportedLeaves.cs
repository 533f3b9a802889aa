namespace PresenceTracker.Protocol.LastSeen;

/// <summary>
/// The recent leaves of other nodes' presences, with the times at which this node saw them. They answer reads until the report of the
/// user's own node arrives. They are kept in two generations, so that adding one costs a single look-up.
/// </summary>
internal sealed class UnreportedLeaves
{
    private Generation _young = new();
    private Generation _old = new();

    public int CurrentGenerationCount => _young.Keys.Count;

    public bool IsEmpty => _young.Keys.Count + _old.Keys.Count == 0;

    public IEnumerable<(string Key, SeenLeave Leave)> All => _old.All.Concat(_young.All);

    public void Add(string key, SeenLeave leave)
    {
        ref var entry = ref _young.Leaves.GetOrAddRef(key);
        if (entry.Node is null)
            _young.Keys.Add(key);
        entry = leave;
    }

    /// <returns>When this node last saw the key leave, in UTC ticks; 0 if that was not recently.</returns>
    public long TimeOf(string key) => _young.Leaves.TryGet(key, out var leave) || _old.Leaves.TryGet(key, out leave) ? leave.At : 0;

    /// <summary>Begins a new generation, and removes and returns the old one.</summary>
    public IEnumerable<(string Key, SeenLeave Leave)> Rotate()
    {
        var expired = _old;
        (_old, _young) = (_young, new Generation());
        return expired.All;
    }

    private sealed class Generation
    {
        public LookupTable<string, SeenLeave> Leaves { get; } = new();

        public List<string> Keys { get; } = [];

        public IEnumerable<(string Key, SeenLeave Leave)> All => Keys.Select(key => (key, Leaves.GetOrAddRef(key)));
    }
}

/// <param name="Node">The node that held the presence.</param>
/// <param name="Since">When the presence began, in UTC ticks.</param>
/// <param name="At">When this node saw it leave, in UTC ticks.</param>
internal readonly record struct SeenLeave(NodeId Node, long Since, long At);
