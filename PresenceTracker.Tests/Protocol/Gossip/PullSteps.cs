using static PresenceTracker.Tests.Protocol.Gossip.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Shared steps for the pull tests, in which a node is behind on one replica. A replica is the data that one shard of one node writes, and
/// a node's context for it is the sequence number up to which the node has applied it.
/// </summary>
internal static class PullSteps
{
    // A context so far ahead that the response counts as large, which disables fast retries.
    public const ulong FarAhead = 900;

    public static readonly ReplicaId Wanted = Replica(D);

    /// <summary>Creates a core that has the replica up to sequence 5.</summary>
    public static CoreDriver CoreAtSequence5(params NodeId[] peers) => WithReplica(Wanted, context: 5, peers);

    public static List<GossipEffect> PeerReportsSequence(CoreDriver core, NodeId from, ulong context) =>
        core.Receive(from, Contexts(bucket: 0, new ReplicaContext(Wanted, context)));

    public static ulong PullToken(IEnumerable<GossipEffect> effects) => effects.Sent<GossipMessage.Pull>().Single().Token;

    public static List<GossipEffect> Reply(CoreDriver core, NodeId from, ulong token, ReplicaChanges? changes, bool isLast = false) =>
        core.Receive(from, new GossipMessage.PullReply(token, Wanted, changes, isLast));

    public static List<GossipEffect> ShardAppliesUpTo(CoreDriver core, ulong context) =>
        core.Feed(new GossipInput.ContextMoved(Wanted, PositionAt(context)));
}
