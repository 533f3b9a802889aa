namespace PresenceTracker.Protocol.Overlay;

/// <summary>
/// A bounded set of nodes with one incarnation per address. It is small, so a list is faster than a sorted or hashed set.
/// </summary>
internal sealed class PartialView(int capacity, Prng prng)
{
    private readonly List<NodeId> _nodes = new(capacity);

    public IReadOnlyList<NodeId> Nodes => _nodes;

    public int Count => _nodes.Count;

    public bool IsFull => _nodes.Count >= capacity;

    public bool Contains(NodeId node) => _nodes.Contains(node);

    public NodeId? At(string address) => _nodes.Find(node => node.Address == address);

    public void Add(NodeId node)
    {
        if (IsFull || At(node.Address) is not null)
            throw new InvariantViolationException($"Cannot add {node} to a view with a capacity of {capacity}.");
        _nodes.Add(node);
    }

    public bool Remove(NodeId node) => _nodes.Remove(node);

    /// <summary>A random node of those that meet the condition; null if none does.</summary>
    public NodeId? Pick(Func<NodeId, bool> condition)
    {
        NodeId? picked = null;
        var seen = 0;
        foreach (var node in _nodes)
        {
            // Reservoir sampling: each matching node seen so far has the same chance of being picked.
            if (condition(node) && prng.Next(++seen) == 0)
                picked = node;
        }

        return picked;
    }
}
