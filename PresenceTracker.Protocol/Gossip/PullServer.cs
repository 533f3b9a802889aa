using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>Answers pulls, the requests of peers for changes that they lack, with data from the shards.</summary>
internal sealed class PullServer(PeerTable peers, ContextTable contexts)
{
    public void OnPull(Peer peer, GossipMessage.Pull pull, List<GossipEffect> effects)
    {
        // Involve the shard only if this node has applied more operations than the peer.
        if (contexts.PositionOf(pull.Replica) is { } position && position.Context > pull.Position.Context)
        {
            effects.Add(new GossipEffect.ServePull(peer.Id, pull.Token, pull.Replica, pull.Position));
            return;
        }

        Send(new GossipInput.PullServed(peer.Id, pull.Token, pull.Replica, []), part: null, isLast: true, effects);
    }

    public void OnServed(GossipInput.PullServed served, List<GossipEffect> effects)
    {
        if (peers.Get(served.To) is null)
        {
            return;
        }

        if (served.Parts.IsEmpty)
        {
            Send(served, part: null, isLast: true, effects);
        }

        for (var i = 0; i < served.Parts.Length; i++)
        {
            contexts.RecordServed(served.Replica, served.Parts[i].AsOf);
            Send(served, served.Parts[i], isLast: i == served.Parts.Length - 1, effects);
        }
    }

    private static void Send(GossipInput.PullServed served, ReplicaChanges? part, bool isLast, List<GossipEffect> effects) =>
        effects.Add(new GossipEffect.SendMessage(served.To, new GossipMessage.PullReply(served.Token, served.Replica, part, isLast)));
}
