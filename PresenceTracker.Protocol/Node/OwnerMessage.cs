using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Node;

/// <summary>A message to <see cref="OwnersPart"/>, which ends presences when their owner (an actor, lease or connection) is gone.</summary>
/// <remarks>Shards store the presences. OwnersPart copies this node's, to restore a crashed shard in its next run (epoch).</remarks>
internal closed record OwnerMessage : IPartMessage
{
    private OwnerMessage() { }

    /// <summary>A shard has executed these requests in one batch, in this order. They keep the copy up to date.</summary>
    public sealed record Changes(IReadOnlyList<OwnerChange> All) : OwnerMessage;

    /// <summary>The shard has begun a new epoch and needs its local presences.</summary>
    public sealed record ReplayRequested(int Shard, int Epoch) : OwnerMessage;

    /// <summary>A watched actor has stopped.</summary>
    /// <param name="Owner">The owner, in the same form as <see cref="Presence.Owner"/>.</param>
    public sealed record ActorStopped(string Owner) : OwnerMessage;

    /// <summary>A timer for the earliest time at which a lease expires, unless it was renewed.</summary>
    public sealed record LeaseDue(MonotonicTime At) : OwnerMessage;

    /// <inheritdoc cref="Membership.MembershipInput.Stalled"/>
    public sealed record Stalled(TimeSpan Delay) : OwnerMessage;
}

/// <summary>
/// A request that a shard has executed, with the results in the order of its operations. The operations say how long leases last and
/// which actors to watch.
/// </summary>
internal readonly record struct OwnerChange(ImmutableArray<WriteOperation> Operations, ImmutableArray<WriteResult> Results);

/// <summary>
/// Tells a shard that an owner is gone. It is an empty request, so it ends after all earlier ones, including those whose callers gave up.
/// The shard then calls <c>Complete</c> or <c>Fail</c>, which pass it to <see cref="OwnersPart"/>. That sends the shard the owner's
/// presences in batches of <see cref="OwnerCleanup"/>, which report the outcome to <c>OnCompleted</c> or <c>OnFailed</c>.
/// </summary>
/// <param name="owner">The owner, in the same form as <see cref="Presence.Owner"/>.</param>
/// <param name="isConnectionLost">Whether the owner's presences stay listed for their leave grace. Otherwise they end immediately.</param>
internal abstract class OwnerGone(string owner, int shard, bool isConnectionLost) : ShardRequest([])
{
    public string Owner { get; } = owner;

    public int Shard { get; } = shard;

    public bool IsConnectionLost { get; } = isConnectionLost;

    /// <summary>For a lost connection, the time since the client's last sign of life.</summary>
    public TimeSpan Silence { get; init; }

    /// <summary>For a lost connection, the time that is added to the leave grace.</summary>
    public TimeSpan ExtraGrace { get; init; }

    /// <summary>Selects the presences of the owner that this notice ends. Default: all.</summary>
    public Predicate<PresenceId> AppliesTo { get; init; } = _ => true;

    /// <summary>How many presences the shard has ended or disconnected for this notice so far.</summary>
    internal int AppliedCount { get; set; }

    /// <param name="count">How many presences the owner had in the shard.</param>
    public abstract void OnCompleted(int count);

    public abstract void OnFailed(RequestFault fault);

    public sealed override void Complete(ImmutableArray<WriteResult> results, IPartContext context) => context.Tell(Part.Owners, this);

    public sealed override void Fail(RequestFault fault, IPartContext context)
    {
        if (fault is RequestFault.NodeStopped)
        {
            OnFailed(fault);
        }
        else
        {
            // The cleanup can proceed: OwnersPart knows every presence that the failed shard tracked, and pending track calls have failed.
            context.Tell(Part.Owners, this);
        }
    }

    internal WriteOperation EndOf(PresenceId id) =>
        IsConnectionLost ? new WriteOperation.Disconnect(id, Silence, ExtraGrace) : new WriteOperation.Untrack(id, RemovalCause.Untracked);
}

/// <summary>Answers <see cref="OwnerGone"/>: the shard ends these presences of the owner, or starts their leave grace.</summary>
/// <param name="total">How many presences the owner had, if this is the last batch; otherwise null.</param>
internal sealed class OwnerCleanup(OwnerGone notice, ImmutableArray<WriteOperation> operations, int? total) : ShardRequest(operations)
{
    public OwnerGone Notice { get; } = notice;

    public bool IsLast => total is not null;

    public override bool IsOwnersCall => true;

    public OwnerCleanup With(IEnumerable<PresenceId> more) =>
        new(Notice, [.. Operations.Union(more.Where(id => Notice.AppliesTo(id)).Select(Notice.EndOf))], total);

    public OwnerCleanup Without(Func<PresenceId, bool> isExcluded) =>
        new(Notice, Operations.RemoveAll(operation => isExcluded(operation.Id)), total);

    public override void Complete(ImmutableArray<WriteResult> results, IPartContext context)
    {
        // The total may include presences that an earlier notice has ended since.
        Notice.AppliedCount += results.Count(written => written.Result.Status != TrackStatus.NotTracked);
        if (IsLast)
            Notice.OnCompleted(Notice.AppliedCount);
    }

    public override void Fail(RequestFault fault, IPartContext context)
    {
        if (Notice.IsConnectionLost && fault is RequestFault.Crashed)
        {
            // OwnersPart reports the lost connection again when it restores the shard's presences.
            Notice.OnCompleted(Operations.Length);
        }
        else if (total == 0 && fault is RequestFault.StaysDown)
        {
            // The notice goes to every shard, and one that stays down must not fail the owners that have nothing in it.
            Notice.OnCompleted(0);
        }
        else
        {
            Notice.OnFailed(fault);
        }
    }
}
