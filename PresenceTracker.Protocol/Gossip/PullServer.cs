namespace PresenceTracker.Protocol.Gossip;

/// <summary>Answers pulls: a peer's requests for the changes that it lacks of a replica (one node's presences in one shard).</summary>
internal sealed class PullServer(GossipState state)
{
    public void OnPull(Peer peer, GossipMessage.Pull pull, GossipStep step)
    {
        // Context is the number of the last applied operation. If we are ahead of the peer, ask the shard, whose answer goes to OnServed.
        // This node's own shard can be ahead of what it has reported, by the writes that wait for its flush.
        if (state.Contexts.PositionOf(pull.Replica) is { } known && (known.Context > pull.Position.Context || state.Owns(pull.Replica)))
        {
            step.Emit(new GossipEffect.ServePull(peer.Id, pull.Token, pull.Replica, pull.Position));
            return;
        }

        step.Send(peer.Id, new GossipMessage.PullReply(pull.Token, pull.Replica, Changes: null, Last: true));
    }

    public void OnServed(GossipInput.PullServed served, GossipStep step)
    {
        var (to, token, replica, parts) = served;
        if (state.Peers.Get(to) is null)
        {
            return;
        }

        if (parts.IsEmpty)
        {
            step.Send(to, new GossipMessage.PullReply(token, replica, Changes: null, Last: true));
        }

        for (var i = 0; i < parts.Length; i++)
        {
            // A part can contain writes that the shard has not announced yet. Record that, or a peer that has them would look invalid.
            state.Contexts.RecordServed(replica, parts[i].AsOf);
            step.Send(to, new GossipMessage.PullReply(token, replica, parts[i], Last: i == parts.Length - 1));
        }
    }
}
