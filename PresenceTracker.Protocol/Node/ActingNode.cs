namespace PresenceTracker.Protocol.Node;

/// <summary>
/// Chooses the one node that acts for the cluster. Nodes that know the same candidates agree without exchanging a message.
/// </summary>
/// <remarks>
/// Rendezvous hashing (Thaler and Ravishankar, 1998) spreads the subjects over the candidates, and moves only the subjects of a candidate
/// that comes or goes. Ties go to the oldest node, as in Akka's Cluster Singleton. Work without a subject is always a tie, so it stays
/// where it is when a node joins. All nodes must choose in the same way, so the hash is part of the wire contract.
/// </remarks>
internal static class ActingNode
{
    /// <param name="subject">What the work is about, such as a topic; null if one node does all of it.</param>
    /// <returns>Null if there is no candidate.</returns>
    public static NodeId? Choose(IEnumerable<NodeId> candidates, string? subject = null)
    {
        var subjectHash = subject is null ? (ulong?)null : StableHash.Of(subject);
        (NodeId? Node, ulong Weight) best = default;
        foreach (var node in candidates)
        {
            var weight = subjectHash is { } hash ? StableHash.Of(hash, StableHash.Of(node.Address)) : 0;
            if (best.Node is null || weight > best.Weight || (weight == best.Weight && node.Incarnation < best.Node.Incarnation))
            {
                best = (node, weight);
            }
        }

        return best.Node;
    }
}
