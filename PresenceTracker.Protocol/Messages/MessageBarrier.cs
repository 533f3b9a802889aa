namespace PresenceTracker.Protocol.Messages;

/// <summary>
/// Lets callers wait until the messages in transit to and from this node have been delivered. A request and its replies travel in the same
/// ordered streams as those messages, and so arrive after them. Callers that arrive during one round of requests share the next.
/// </summary>
/// <param name="lastRound">Rounds are numbered from here, so that a reply to an earlier process at this address matches none.</param>
internal sealed class MessageBarrier(ulong lastRound)
{
    private readonly Queue<(ulong Number, ulong Round, MonotonicTime Until)> _callers = [];
    private readonly SortedSet<NodeId> _awaited = [];
    private ulong _round = lastRound;

    public bool IsWaiting => _callers.Count > 0;

    /// <summary>Adds a caller to the next round, because a round in progress does not cover messages sent after it began.</summary>
    /// <param name="number">The caller's request id, which <c>BarrierEnded</c> repeats.</param>
    public void Add(ulong number, MonotonicTime until) => _callers.Enqueue((number, _round + 1, until));

    public void OnReply(NodeId from, ulong round)
    {
        if (round == _round)
            _awaited.Remove(from);
    }

    /// <summary>Answers the callers whose round is complete or whose time is up, and begins the next round.</summary>
    /// <param name="peers">The peers that may still have messages for this node.</param>
    public void Advance(List<BarrierPeer> peers, MonotonicTime now, List<DeliveryEffect> effects)
    {
        while (_callers.TryPeek(out var caller))
        {
            if (caller.Round > _round)
                BeginRound(peers, effects);

            // Wait only for reachable peers. An unreachable peer is reported as unconfirmed, but neither delays nor ends the wait.
            var unconfirmed = peers.FindAll(peer => !peer.IsReachable || !peer.KnowsGroups || _awaited.Contains(peer.Node));
            if (now < caller.Until && unconfirmed.Exists(peer => peer.IsReachable))
                return;

            _callers.Dequeue();
            effects.Add(new DeliveryEffect.BarrierEnded(caller.Number, [.. unconfirmed.Select(peer => peer.Node)]));
        }
    }

    private void BeginRound(List<BarrierPeer> peers, List<DeliveryEffect> effects)
    {
        _round++;
        _awaited.Clear();
        _awaited.UnionWith(peers.Select(peer => peer.Node));
        foreach (var peer in peers.Where(peer => peer.IsReachable))
            effects.Add(new DeliveryEffect.SendBarrier(peer.Node, _round, IsReply: false));
    }
}

/// <param name="KnowsGroups">
/// Whether the peer has acknowledged all message groups that this node's readers have joined. If not, it may have withheld their messages.
/// This node notifies its readers of that loss when the acknowledgement arrives, so the barrier waits for it even after a reply.
/// </param>
internal readonly record struct BarrierPeer(NodeId Node, bool IsReachable, bool KnowsGroups);
