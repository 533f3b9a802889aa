using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>A message between the gossip cores of two nodes. Each subtype is part of the wire format.</summary>
/// <remarks>
/// A replica is the data that one run of one shard on one node writes. A context is the sequence number up to which a node has applied all
/// of a replica's operations. There are three exchanges. New changes travel in a <c>Push</c>, which can be lost. To find losses, two nodes
/// compare their contexts in ever more detail: <c>DigestRoot</c>, then <c>DigestBuckets</c>, then <c>DigestContexts</c> in both directions,
/// unless <c>DigestEqual</c> ends the comparison early. A node that turns out to be behind then fetches the changes with a <c>Pull</c>.
/// </remarks>
internal closed record GossipMessage
{
    private GossipMessage() { }

    /// <summary>A change, sent to every peer unasked.</summary>
    /// <param name="Number">Counts the pushes from this node to that peer, from 1; acknowledged cumulatively.</param>
    /// <param name="Changes">The sender's latest operations.</param>
    public sealed record Push(ulong Number, ReplicaChanges Changes) : GossipMessage;

    /// <summary>Several pushes in one message. The receiver handles them in order, as if each had come alone.</summary>
    internal sealed record PushFrame(ImmutableArray<Push> Pushes) : GossipMessage
    {
        /// <summary>One for each shard of the largest node.</summary>
        public const int PushesMax = 256;
    }

    /// <summary>Every push up to <paramref name="Number"/> was applied or lost. None is still queued at the acknowledging node.</summary>
    public sealed record PushAck(ulong Number) : GossipMessage;

    /// <summary>Starts a comparison of two nodes' state with the root hash: one hash over the contexts of all live replicas.</summary>
    /// <param name="LastPush">
    /// The number of the last push to this peer if an acknowledgement is overdue, else 0. Messages between two nodes stay in order, so the
    /// receiver knows that any missing push up to this number is lost, and acknowledges it. This also repeats a lost acknowledgement.
    /// </param>
    /// <param name="Synced">Whether the sender is synced: it has caught up with the cluster since it started.</param>
    public sealed record DigestRoot(ulong Root, ulong LastPush, bool Synced) : GossipMessage;

    /// <summary>The response to an equal root hash: nothing to do.</summary>
    /// <param name="ToSynced">
    /// Whether the node that asked was synced. If this is true and the receiver is not synced yet, the response was meant for an earlier
    /// process at its address.
    /// </param>
    /// <param name="Root">
    /// The root hash that was equal, if the node that asked was not synced; otherwise 0. It identifies a response that was meant for an
    /// earlier process that was not synced either.
    /// </param>
    public sealed record DigestEqual(bool Synced, bool ToSynced = false, ulong Root = 0) : GossipMessage;

    /// <summary>Answers an unequal root hash with a hash per bucket: a group of one shard's replicas, chosen by address hash.</summary>
    /// <param name="BucketsPerShard">How many buckets each shard has; a power of two.</param>
    /// <param name="Hashes">By shard, then bucket.</param>
    /// <param name="Question">A token that the answering contexts repeat, so that the sender can measure the peer's response time.</param>
    public sealed record DigestBuckets(int BucketsPerShard, ImmutableArray<ulong> Hashes, bool Synced, ulong Question = 0) : GossipMessage;

    /// <summary>The contexts in the unequal buckets. The receiver concludes nothing from the absence of a replica.</summary>
    /// <param name="BucketsPerShard">How many buckets each shard has; a power of two.</param>
    /// <param name="Buckets">The unequal buckets, in ascending order. Each index is shard × buckets per shard + bucket.</param>
    /// <param name="Contexts">Every context above zero in those buckets.</param>
    /// <param name="Reply">Whether the receiver must answer with its own contexts of the same buckets.</param>
    /// <param name="Question">The token that the reply must repeat, if the sender wants a reply.</param>
    /// <param name="AnswerTo">The question token of the message that this one answers.</param>
    public sealed record DigestContexts(
        int BucketsPerShard,
        ImmutableArray<int> Buckets,
        ImmutableArray<ReplicaContext> Contexts,
        bool Reply,
        bool Synced,
        ulong Question = 0,
        ulong AnswerTo = 0
    ) : GossipMessage
    {
        /// <summary>
        /// Null in a comparison. Set to ask a node that was down for the context of this replica of its own. With no buckets, the message
        /// asks a third node to relay that question (<c>AnswerTo</c> is 0), or is the relayed answer.
        /// </summary>
        public ReplicaId? Subject { get; init; }
    }

    /// <summary>Requests the changes of one replica that the sender lacks.</summary>
    /// <param name="Token">Each part of the reply repeats it. A reply with a stale token is still valid data, and is applied.</param>
    public sealed record Pull(ulong Token, ReplicaId Replica, PullPosition Position) : GossipMessage;

    /// <summary>One part of the response to a <see cref="Pull"/>.</summary>
    /// <param name="Changes">Null when the sender has nothing newer.</param>
    /// <param name="Last">Whether this is the last part of the reply. If changes are still missing, the receiver pulls again.</param>
    public sealed record PullReply(ulong Token, ReplicaId Replica, ReplicaChanges? Changes, bool Last) : GossipMessage;
}

/// <summary>One entry of a causal context: the highest contiguous sequence of the replica that was applied.</summary>
internal readonly record struct ReplicaContext(ReplicaId Replica, ulong Context);
