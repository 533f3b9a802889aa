namespace PresenceTracker.Protocol.Gossip;

/// <summary>Answers pulls, the requests of peers for changes that they lack, with data from the shards.</summary>
internal sealed class PullServer(GossipState state)
{
    public void OnPull(Peer peer, GossipMessage.Pull pull, GossipStep step)
    {
        // Involve the shard only if this node has applied more operations than the peer.
        if (state.Contexts.PositionOf(pull.Replica) is { } position && position.Context > pull.Position.Context)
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
            state.Contexts.RecordServed(replica, parts[i].AsOf);
            step.Send(to, new GossipMessage.PullReply(token, replica, parts[i], Last: i == parts.Length - 1));
        }
    }
}
