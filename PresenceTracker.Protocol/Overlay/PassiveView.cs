namespace PresenceTracker.Protocol.Overlay;

/// <summary>The nodes that can replace neighbors. They may be dead, because this node does not check them until it needs one.</summary>
internal sealed class PassiveView(OverlayOptions options, NodeId self, PartialView active, Prng prng)
{
    private readonly PartialView _nodes = new(options.PassiveMax, prng);
    private readonly SortedSet<NodeId> _refusers = [];

    public IReadOnlyList<NodeId> Nodes => _nodes.Nodes;

    /// <summary>Returns the node with that address, or null if the view has none.</summary>
    public NodeId? At(string address) => _nodes.At(address);

    /// <summary>
    /// Adds the node, unless it is this node, a neighbor, or an earlier incarnation of a known node. If the view is full, it evicts a
    /// node from <paramref name="expendable"/>, or else a random node.
    /// </summary>
    public void Learn(NodeId node, ImmutableArray<NodeId> expendable)
    {
        // Earlier incarnations of this node are not peers either.
        if (node.Address == self.Address || IsKnownInThisOrALaterLife(node))
            return;

        if (_nodes.At(node.Address) is { } earlier)
            Remove(earlier);

        if (_nodes.IsFull)
            Remove(Expendable(expendable));

        _nodes.Add(node);
    }

    public void Remove(NodeId node)
    {
        _nodes.Remove(node);
        _refusers.Remove(node);
    }

    /// <summary>Records that the node has no room. This node does not ask it again until <see cref="ForgetRefusals"/>.</summary>
    public void NoteRefusal(NodeId node)
    {
        if (_nodes.Contains(node))
            _refusers.Add(node);
    }

    public void ForgetRefusals() => _refusers.Clear();

    /// <summary>Picks the node to ask next; null if there is none.</summary>
    /// <param name="isAsked">Whether a request to that node is already outstanding.</param>
    public NodeId? PickCandidate(Func<NodeId, bool> isAsked) => _nodes.Pick(node => !_refusers.Contains(node) && !isAsked(node));

    /// <summary>Distinct random nodes, at most that many.</summary>
    public IEnumerable<NodeId> Sample(int count) => _nodes.Sample(count);

    private bool IsKnownInThisOrALaterLife(NodeId node) =>
        active.At(node.Address) is { } neighbor && neighbor.Incarnation >= node.Incarnation
        || _nodes.At(node.Address) is { } known && known.Incarnation >= node.Incarnation;

    // As in the paper, evict the nodes that were sent in the shuffle first, because the receiver now remembers them.
    private NodeId Expendable(ImmutableArray<NodeId> expendable)
    {
        foreach (var node in expendable)
        {
            if (_nodes.Contains(node))
                return node;
        }

        return _nodes.Pick(_ => true)!;
    }
}
