using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Replication;

/// <summary>All that can happen to the replication core of a shard. Closed.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record ReplicationInput
{
    private ReplicationInput()
    {
    }

    /// <summary>The first input: the epoch begins.</summary>
    public sealed record Started : ReplicationInput;

    /// <summary>
    /// The last input, also after a core has thrown: the epoch is over, by a crash or for good. The gossip must not offer it any more; readers
    /// keep what they have.
    /// </summary>
    public sealed record Ended : ReplicationInput;

    /// <summary>
    /// Carry out what callers of this node ask, in their order and in one turn, so that they share what a turn costs. Each is answered as if it had been alone.
    /// </summary>
    public sealed record Writes(IReadOnlyList<Write> All) : ReplicationInput;

    /// <summary>The request of one caller.</summary>
    /// <param name="Token">Given back in <see cref="ReplicationEffect.Written"/>.</param>
    /// <param name="Operations">May be empty: then the answer only says that the epoch has all that readers saw of the one before.</param>
    /// <param name="MayBeRefused">
    /// Whether <see cref="ReplicationEffect.WriteRefused"/> is an answer: not to the end of a presence whose owner is gone, which nobody asks for again.
    /// </param>
    public readonly record struct Write(ulong Token, ImmutableArray<WriteOperation> Operations, bool MayBeRefused);

    /// <summary>Own presences of the epoch before, in answer to <see cref="ReplicationEffect.RequestReplay"/>.</summary>
    /// <param name="Epoch">That of the request. What an earlier epoch asked for is ignored: it may have been ended since.</param>
    /// <param name="IsLast">Whether this is all.</param>
    public sealed record Replayed(int Epoch, ImmutableArray<ReplayedPresence> Presences, bool IsLast) : ReplicationInput;

    /// <summary>The shard has been told of every node that is up, in answer to <see cref="ReplicationEffect.RequestIntroduction"/>.</summary>
    public sealed record Introduced : ReplicationInput;

    /// <summary>An effect of the gossip core for the shard: dots, a pull to serve, or a target for a node that returned.</summary>
    public sealed record FromGossip(GossipEffect Effect) : ReplicationInput;

    /// <summary>A decision of the membership core about a node. The core ignores those that do not concern presences.</summary>
    public sealed record FromMembership(MembershipEffect Effect) : ReplicationInput;

    /// <summary>The lease core has found that a holder has tracked or renewed the lease since it was ended through this node.</summary>
    public sealed record EndedLeaseLives(LeaseEnd End) : ReplicationInput;

    /// <summary>A timer of <see cref="ReplicationEffect.ScheduleTimer"/> is due.</summary>
    public sealed record TimerFired(ReplicationTimer Timer) : ReplicationInput;
}

/// <summary>An own presence of the epoch before, as the shell has kept it.</summary>
/// <param name="RenewedAt">Of a lease: as <see cref="WriteResult.RenewedAt"/>.</param>
/// <param name="IsDisconnected">Whether its connection has broken, and it is only held.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ReplayedPresence(Presence Presence, MonotonicTime RenewedAt, bool IsDisconnected);
