namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Asks a node that was down (<c>owner</c>) for its context in one shard: the number of its latest write. This node shows its presences
/// again once it has caught up to that number. Only an answer is known to be current: other gossip may have waited in a buffer since before
/// the outage, and a third node may be behind too. The direct link may stay broken, so a retry also goes through other peers, as in SWIM.
/// All messages are <c>DigestContexts</c>, whose <c>AnswerTo</c> repeats the request's <c>Question</c>. The owner gets the ordinary gossip
/// request to compare the bucket (group of contexts) that has its own. Relay messages name no bucket.
/// An open request is stored with the owner's <c>Peer</c>, both on the node that needs the answer and on each node that relays it.
/// </summary>
internal sealed class ContextRequests(GossipState state, SyncRule sync)
{
    public void Request(GossipInput.ContextRequested wanted, GossipStep step)
    {
        if (state.Peers.Get(wanted.Replica.Node) is not { } owner)
            return;

        var request = Open(owner, wanted.Replica, requester: null, wanted.Token);
        Send(request, step);
        if (!wanted.IsRetry)
            return;

        foreach (var relay in state.Peers.Choose(state.Options.FanOut, peer => peer != owner && !peer.IsSuspect))
            step.Send(relay.Id, RelayMessage(request, []) with { Question = request.Question });
    }

    /// <summary>Call it at the first sign that the peer considers this node up. Until then, it has ignored the requests.</summary>
    public void Resend(Peer peer, GossipStep step)
    {
        foreach (var request in peer.ContextRequests)
            Send(request, step);
    }

    /// <summary>Handles a request to relay (<c>AnswerTo</c> is 0), or a relayed answer. The subject is the replica in question.</summary>
    public void OnRelayMessage(Peer from, ReplicaId subject, GossipMessage.DigestContexts message, GossipStep step)
    {
        if (state.Peers.Get(subject.Node) is not { } owner)
            return;

        if (message.AnswerTo == 0)
            Send(Open(owner, subject, from.Id, message.Question), step);
        else
            OnContexts(owner, message, step);
    }

    /// <summary>Completes the request that the message answers, if there is one.</summary>
    public void OnContexts(Peer owner, GossipMessage.DigestContexts message, GossipStep step)
    {
        if (owner.ContextRequests.Find(open => open.Question == message.AnswerTo) is not { } request)
            return;

        owner.ContextRequests.Remove(request);
        var shard = request.Replica.Shard;
        var own = message.Contexts.RemoveAll(entry => entry.Replica.Shard != shard || entry.Replica.Node.Address != owner.Id.Address);
        if (request.Requester is null)
            step.Emit(new GossipEffect.ShowWhenCaughtUp(owner.Id, own) { Shard = shard, Token = request.Token });
        else if (state.Peers.Get(request.Requester) is not null)
            step.Send(request.Requester, RelayMessage(request, own) with { AnswerTo = request.Token });
    }

    private ContextRequest Open(Peer owner, ReplicaId replica, NodeId? requester, ulong token)
    {
        // A retry keeps its Question token, because the answer may take longer than the retry interval.
        var requests = owner.ContextRequests;
        if (requests.Find(open => open.Replica == replica && open.Requester == requester && open.Token == token) is { } retried)
            return retried;

        requests.RemoveAll(open => open.Replica.Shard == replica.Shard && open.Requester?.Address == requester?.Address);
        requests.Add(new ContextRequest(replica, requester, token, state.Tokens.Next()));
        return requests[^1];
    }

    private void Send(ContextRequest request, GossipStep step)
    {
        var replica = request.Replica;
        var grid = BucketGrid.PerNode(state.Options.ShardCount, state.Peers.Count + 1);
        var bucket = grid.IndexOf(replica.Shard, StableHash.Of(replica.Node.Address));
        var page = DigestPage.Of(state, grid, [bucket], first: 0, sync.IsSynced);
        step.Send(replica.Node, page with { Reply = true, Question = request.Question, Subject = replica });
    }

    private GossipMessage.DigestContexts RelayMessage(ContextRequest request, ImmutableArray<ReplicaContext> contexts) =>
        new(BucketsPerShard: 1, Buckets: [], contexts, Reply: false, sync.IsSynced) { Subject = request.Replica };
}

/// <param name="Requester">The peer for which this node relays the request; null for a shard of this node.</param>
/// <param name="Token">Identifies the request to the requester.</param>
/// <param name="Question">The token sent to the replica's node, which repeats it as <c>AnswerTo</c>.</param>
internal sealed record ContextRequest(ReplicaId Replica, NodeId? Requester, ulong Token, ulong Question);
