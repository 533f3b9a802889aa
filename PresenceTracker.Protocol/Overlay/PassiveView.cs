namespace PresenceTracker.Protocol.Overlay;

/// <summary>The nodes that can replace neighbors. They may be dead, because this node does not check them until it needs one.</summary>
internal sealed class PassiveView(OverlayOptions options, NodeId self, PartialView active, Prng prng)
{
    private readonly PartialView _nodes = new(options.PassiveMax, prng);
    private readonly SortedSet<NodeId> _rejectedBy = [];

    public IReadOnlyList<NodeId> Nodes => _nodes.Nodes;

    public NodeId? At(string address) => _nodes.At(address);

    /// <summary>
    /// Adds the node, unless it is this node, a neighbor, or an earlier incarnation of a known node. If the view is full, it evicts a
    /// node from <paramref name="evictFirst"/>, or else a random node.
    /// </summary>
    public void Add(NodeId node, ImmutableArray<NodeId> evictFirst)
    {
        // Earlier incarnations of this node are not peers either.
        if (node.Address == self.Address || KnowsSameOrLaterIncarnation(node))
            return;

        if (_nodes.At(node.Address) is { } earlier)
            Remove(earlier);

        // As in the HyParView paper, first evict the nodes that this node has just sent to a peer, because that peer now remembers them.
        if (_nodes.IsFull)
            Remove(evictFirst.FirstOrDefault(_nodes.Contains) ?? _nodes.Pick(_ => true)!);

        _nodes.Add(node);
    }

    public void Remove(NodeId node)
    {
        _nodes.Remove(node);
        _rejectedBy.Remove(node);
    }

    /// <summary>Records that the node has no room. This node does not ask it again until <see cref="ClearRejections"/>.</summary>
    public void RecordRejection(NodeId node)
    {
        if (_nodes.Contains(node))
            _rejectedBy.Add(node);
    }

    public void ClearRejections() => _rejectedBy.Clear();

    /// <summary>Picks the node to ask next; null if there is none.</summary>
    /// <param name="isAsked">Whether a request to that node is already outstanding.</param>
    public NodeId? PickCandidate(Func<NodeId, bool> isAsked) => _nodes.Pick(node => !_rejectedBy.Contains(node) && !isAsked(node));

    private bool KnowsSameOrLaterIncarnation(NodeId node) =>
        active.At(node.Address) is { } neighbor && neighbor.Incarnation >= node.Incarnation
        || _nodes.At(node.Address) is { } known && known.Incarnation >= node.Incarnation;
}
