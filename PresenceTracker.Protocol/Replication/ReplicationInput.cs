using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Replication;

/// <summary>Every input of a shard's replication core.</summary>
/// <remarks>An epoch is one run of a shard. A shard that crashes restarts in the next epoch.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record ReplicationInput
{
    private ReplicationInput() { }

    /// <summary>The first input: the epoch begins.</summary>
    public sealed record Started : ReplicationInput;

    /// <summary>
    /// The last input, sent even after the core has thrown: the epoch has crashed or ended permanently. The gossip must stop advertising
    /// this shard's data to peers. Readers keep what they have.
    /// </summary>
    public sealed record Ended : ReplicationInput;

    /// <summary>
    /// Writes from callers of this node. They run in order and in one batch, so that they share the cost of the batch. Each gets the
    /// response that it would get alone.
    /// </summary>
    public sealed record Writes(IReadOnlyList<Write> All) : ReplicationInput;

    /// <summary>The request of one caller.</summary>
    /// <param name="Token">Given back in <see cref="ReplicationEffect.Written"/>.</param>
    /// <param name="Operations">
    /// May be empty. The response then only says that the epoch has everything that readers saw of the previous epoch.
    /// </param>
    /// <param name="MayBeRejected">
    /// Whether the core may answer with <see cref="ReplicationEffect.WriteRejected"/>. False for the end of a presence whose owner is
    /// gone, because no caller would retry it.
    /// </param>
    public readonly record struct Write(ulong Token, ImmutableArray<WriteOperation> Operations, bool MayBeRejected);

    /// <summary>Local presences of the previous epoch, in response to <see cref="ReplicationEffect.RequestReplay"/>.</summary>
    /// <param name="Epoch">
    /// The epoch of the request. The core ignores answers to an earlier epoch, because those presences may have ended since.
    /// </param>
    /// <param name="IsLast">Whether this is the last batch.</param>
    public sealed record Replayed(int Epoch, ImmutableArray<ReplayedPresence> Presences, bool IsLast) : ReplicationInput;

    /// <summary>
    /// The shard has been notified of every node that is up, in response to <see cref="ReplicationEffect.RequestLiveNodes"/>.
    /// </summary>
    public sealed record LiveNodesSent : ReplicationInput;

    /// <summary>
    /// An effect of the gossip core for the shard: received changes, a peer's request for changes, or how far to catch up with a node that
    /// returned.
    /// </summary>
    public sealed record FromGossip(GossipEffect Effect) : ReplicationInput;

    /// <summary>A decision of the membership core about a node. The core ignores those that do not concern presences.</summary>
    public sealed record FromMembership(MembershipEffect Effect) : ReplicationInput
    {
        /// <summary>Set if the node is suspect, down or removed. Without it, the node's presences get only their leave grace.</summary>
        public DepartureHold? Hold { get; init; }
    }

    /// <summary>The lease core has found that a holder has tracked or renewed the lease since it was ended through this node.</summary>
    public sealed record EndedLeaseRenewed(LeaseEnd End) : ReplicationInput;

    /// <summary>A timer of <see cref="ReplicationEffect.ScheduleTimer"/> is due.</summary>
    public sealed record TimerFired(ReplicationTimer Timer) : ReplicationInput;
}

/// <summary>A local presence of the previous epoch, as <see cref="Node.OwnersPart"/> has stored it.</summary>
/// <param name="RenewedAt">For a lease, the same as <see cref="WriteResult.RenewedAt"/>.</param>
/// <param name="IsDisconnected">Whether its connection is lost, so that it stays listed only for the leave grace.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ReplayedPresence(Presence Presence, MonotonicTime RenewedAt, bool IsDisconnected);
