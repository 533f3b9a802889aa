using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>A message of a <see cref="LeaseHandover"/>, between a shard of the stopping node and the same shard of a peer.</summary>
/// <remarks>
/// <see cref="PeerCatchUp"/> and <see cref="ReplicationWaits"/> also use an empty offer and its answer, and <see cref="LeaseBackups"/> uses
/// the request for progress.
/// </remarks>
internal closed record HandoverMessage : LeaseMessage
{
    private HandoverMessage(int shard) => Shard = shard;

    public int Shard { get; }

    /// <summary>Asks the receiver to take the leases over. Without leases, it only asks for an answer.</summary>
    /// <param name="Until">A time on the receiver's clock. Afterwards, the sender may have offered the leases to another node.</param>
    public sealed record Offer(ulong Token, int Shard, MonotonicTime Until, ImmutableArray<OfferedLease> Leases) : HandoverMessage(Shard);

    /// <param name="Context">The sequence up to which a node needs the receiver's <paramref name="Replica"/> to list the leases.</param>
    /// <param name="IsStopping">Whether the receiver took nothing, because it is stopping too, or has opted out of handovers.</param>
    public sealed record OfferAnswer(ulong Token, ReplicaId Replica, ulong Context, MonotonicTime Clock, bool IsStopping)
        : HandoverMessage(Replica.Shard);

    /// <summary>Asks for the latest version of the replica for which a node has every presence.</summary>
    public sealed record ProgressRequest(ReplicaId Replica) : HandoverMessage(Replica.Shard)
    {
        /// <summary>Changes of that replica, which the receiver applies before it answers.</summary>
        public ReplicaChanges? Changes { get; init; }
    }

    public sealed record Progress(ReplicaId Replica, ulong Context) : HandoverMessage(Replica.Shard)
    {
        /// <summary>
        /// Where the next changes must begin. It is above <see cref="Context"/> midway through a series of messages, and null if the node
        /// accepts no changes of the replica now.
        /// </summary>
        public ulong? Applied { get; init; }
    }
}

/// <summary>A lease of a stopping node.</summary>
/// <param name="Duration">The time from its last renewal to its expiry.</param>
/// <param name="ExpiresAt">A time on the receiver's clock.</param>
/// <param name="Term">The term on the stopping node. A presence with a higher one wins over the offer.</param>
internal sealed record OfferedLease(PresenceId Id, Meta Meta, TimeSpan Duration, MonotonicTime ExpiresAt, int Term)
{
    /// <summary>The ref that the lease keeps, so that readers see no change. Null if the receiver must choose one.</summary>
    public string? Ref { get; init; }

    internal LeaseStamps Stamps { get; init; }

    /// <summary>How often it was offered before. The receiver skips that many terms, which silent receivers may have used.</summary>
    public int Retries { get; init; }

    public TimeSpan LeaveGrace { get; init; }

    /// <inheritdoc cref="Presence.SinceUnixSeconds"/>
    public long Since { get; init; }

    public bool IsInvisible { get; init; }
}
