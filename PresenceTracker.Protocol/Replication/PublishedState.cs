namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// The state that readers of a shard see, which is kept across epochs. A new epoch reads it until its first
/// <see cref="ReplicationEffect.Publish"/>. Nothing else changes it meanwhile.
/// </summary>
/// <remarks>
/// An epoch is one run of a shard, until it restarts. A context is the sequence number up to which a node has applied all of a replica's
/// operations.
/// </remarks>
/// <param name="Version">The version of the last batch that was published.</param>
/// <param name="Topics">Every topic with a presence in it.</param>
/// <param name="Contexts">The context up to which readers see each replica.</param>
internal sealed record PublishedState(ulong Version, IEnumerable<TopicView> Topics, IEnumerable<KeyValuePair<ReplicaId, ulong>> Contexts)
{
    public static PublishedState Empty { get; } = new(0, [], []);

    /// <summary>The invisible presences, by topic. They are not part of <see cref="Topics"/>.</summary>
    public IEnumerable<TopicView> InvisibleTopics { get; init; } = [];
}

/// <summary>
/// Everything that one batch of operations changed for the readers of a shard. It is published together, so that lists, counts and diffs
/// agree.
/// </summary>
/// <param name="Version">The version of the shard's readable state after the batch.</param>
/// <param name="Diffs">One diff for each topic whose visible presences changed.</param>
internal sealed record ChangeBatch(ulong Version, ImmutableArray<TopicDiff> Diffs)
{
    /// <summary>
    /// Local presences that ended in this batch without a caller's request, because their leave grace ended or their lease moved to another
    /// node.
    /// </summary>
    public ImmutableArray<PresenceId> EndedAutomatically { get; init; } = [];

    /// <summary>The local presences that timed out in this batch, each with the time since its owner's last sign of life.</summary>
    public ImmutableArray<(PresenceId Id, TimeSpan Silence)> TimedOut { get; init; } = [];

    /// <summary>One diff for each topic whose invisible presences changed. Subscribers never receive these.</summary>
    public ImmutableArray<TopicDiff> InvisibleDiffs { get; init; } = [];

    /// <summary>
    /// The leaves of visible local leases that no diff has, because another copy has the same ref. They count for last-seen times, as each
    /// of the two holders can see its own copy end first.
    /// </summary>
    internal ImmutableArray<PresenceEvent> UnseenLeaves { get; init; } = [];

    /// <summary>The visible and the invisible diffs.</summary>
    public ImmutableArray<TopicDiff> AllDiffs => InvisibleDiffs.IsEmpty ? Diffs : Diffs.AddRange(InvisibleDiffs);

    public bool IsEmpty => Diffs.IsEmpty && InvisibleDiffs.IsEmpty && UnseenLeaves.IsEmpty;

    /// <summary>Returns the leaves that count for last-seen times; null if there are none.</summary>
    internal List<PresenceEvent>? LeavesForLastSeen()
    {
        List<PresenceEvent>? leaves = UnseenLeaves.IsEmpty ? null : [.. UnseenLeaves];
        foreach (var diff in Diffs)
        {
            foreach (var change in diff.Events)
            {
                if (change.Kind == PresenceEventKind.Left && !IsUnobservedMove(change, diff.After))
                    (leaves ??= []).Add(change);
            }
        }

        return leaves;
    }

    // This node has missed why a lease's presence ended, but lists a newer one. So the lease has moved, which is no sign of life.
    private static bool IsUnobservedMove(PresenceEvent leave, TopicView after)
    {
        if (leave is not { Reason: LeaveReason.Unobserved, Presence: { Term: > 0 } older })
            return false;

        foreach (var copy in after.GetByKey(older.Key).OwnedBy(older.OwnerUtf8))
        {
            if (copy.IsNewerThan(older))
                return true;
        }

        return false;
    }
}
