namespace PresenceTracker.Protocol.Overlay;

/// <summary>
/// Keeps the passive view fresh: passive view management of HyParView, after Cyclon. A node exchanges known nodes with the node at the end
/// of a random walk. So passive views become a random sample of all nodes, and dead nodes drop out of them.
/// </summary>
/// <remarks>The passive view holds the nodes that can replace a neighbor. One exchange is called a shuffle.</remarks>
internal sealed class Shuffler(OverlayOptions options, NodeId self, Neighborhood neighborhood, TokenSource tokens, Prng prng)
{
    private ulong? _pendingToken;
    private ImmutableArray<NodeId> _sent = [];

    /// <summary>
    /// Starts a shuffle with a list of this node, some of its neighbors and some nodes of its passive view. Deviation from the paper: the
    /// list omits the first receiver.
    /// </summary>
    public void Begin(OverlayStep step)
    {
        if (neighborhood.Active.Pick(_ => true) is not { } first)
            return;

        _pendingToken = tokens.Next();
        _sent =
        [
            .. prng.Sample(neighborhood.Active.Nodes, options.ShuffleActive).Where(node => node != first),
            .. prng.Sample(neighborhood.Passive.Nodes, options.ShufflePassive),
        ];
        step.Send(first, new OverlayMessage.Shuffle(self, _pendingToken.Value, options.WalkLength - 1, _sent));
    }

    /// <summary>
    /// Forwards the list to a random neighbor other than the sender and the origin, if hops are left and there is one. Otherwise this
    /// node accepts the list and answers the origin with the same number of nodes from its own passive view.
    /// </summary>
    public void OnShuffle(NodeId from, OverlayMessage.Shuffle shuffle, OverlayStep step)
    {
        // The shuffle has returned to its origin, or comes from an earlier incarnation of this node.
        if (shuffle.Origin.Address == self.Address)
            return;

        if (shuffle.HopsLeft > 0 && neighborhood.Active.Pick(node => node != from && node != shuffle.Origin) is { } next)
        {
            step.Send(next, shuffle with { HopsLeft = shuffle.HopsLeft - 1 });
            return;
        }

        var sample = prng.Sample(neighborhood.Passive.Nodes, shuffle.Nodes.Length + 1);
        ImmutableArray<NodeId> answer = [.. sample.Where(node => node != shuffle.Origin)];
        step.Send(shuffle.Origin, new OverlayMessage.ShuffleReply(shuffle.Token, answer));
        AddToPassiveView(shuffle.Nodes.Add(shuffle.Origin), evictFirst: answer);
    }

    public void OnReply(NodeId from, OverlayMessage.ShuffleReply reply, OverlayStep step)
    {
        if (reply.Token != _pendingToken)
        {
            step.Report(OverlayViolation.UnawaitedReply, from);
            return;
        }

        _pendingToken = null;
        AddToPassiveView(reply.Nodes, evictFirst: _sent);
    }

    private void AddToPassiveView(ImmutableArray<NodeId> nodes, ImmutableArray<NodeId> evictFirst)
    {
        foreach (var node in nodes)
        {
            neighborhood.Passive.Add(node, evictFirst);
        }
    }
}
