namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// The only replication message: "replica r, dots (from, to], as of version V". A dot is the sequence number of the operation that
/// tracked or last updated a presence. The message carries exactly the entries that were live at V and have a dot in (from, to]. It is
/// either a delta, which also carries the removals in that range, or a chunk: a part of a snapshot, without removals. An entry is a
/// presence, and a version is the sequence number of the replica's latest operation. Each node keeps a log of recent removals to build
/// deltas from. A receiver that is further behind than that log reaches gets a series of chunks instead, which is called a catch-up.
/// </summary>
/// <param name="Replica">The replica (one run of one shard on one node) that wrote the dots.</param>
/// <param name="From">Lower end of the range, exclusive.</param>
/// <param name="To">Upper end of the range, inclusive.</param>
/// <param name="AsOf">The version V of the replica that the entries show; at least <paramref name="To"/>.</param>
/// <param name="LatestVersion">
/// The highest version of the replica that the sender knew when it built the message. It is above <paramref name="AsOf"/> if a delta was
/// split into several messages, or if the sender is itself catching up. The entries may lack presences that were updated or removed between
/// the two versions. A presence that this message shows as gone may have a later dot, up to this version.
/// </param>
/// <param name="Entries">The live entries, in dot order.</param>
/// <param name="Removals">
/// For a delta (<paramref name="To"/> = <paramref name="AsOf"/>), every removal with a sequence in (from, to], in sequence order. This
/// includes removals of dots at or below <paramref name="From"/>, so that the receiver's own log stays exact. Default (not empty) for a
/// chunk.
/// </param>
internal sealed record ReplicaChanges(
    ReplicaId Replica,
    ulong From,
    ulong To,
    ulong AsOf,
    ulong LatestVersion,
    ImmutableArray<Presence> Entries,
    ImmutableArray<Removal> Removals
)
{
    /// <summary>Whether the message carries the removals in (from, to] as well as the entries.</summary>
    public bool IsDelta => !Removals.IsDefault;

    /// <summary>The latest write to a lease among the entries; the default if there is none.</summary>
    internal LeaseStamp LatestStamp() =>
        Entries.Aggregate(default(LeaseStamp), (latest, entry) => LeaseStamp.Max(latest, entry.Stamps.Latest));

    /// <summary>Whether the fields are consistent, so that applying the message breaks no invariant of the receiver.</summary>
    /// <param name="shardCount">The cluster's shard count; null to accept a topic in any shard.</param>
    internal bool IsWellFormed(int? shardCount)
    {
        if (From >= To || To > AsOf || AsOf > LatestVersion || (IsDelta && To != AsOf))
        {
            return false;
        }

        var previous = From;
        foreach (var entry in Entries)
        {
            // Readers would never find a topic that is stored in the wrong shard.
            var isInWrongShard = shardCount is { } count && StableHash.ShardOf(entry.Topic, count) != Replica.Shard;
            if (entry.Dot <= previous || entry.Dot > To || entry.Replica != Replica || isInWrongShard)
            {
                return false;
            }

            previous = entry.Dot;
        }

        previous = From;
        foreach (var removal in IsDelta ? Removals : [])
        {
            if (removal.Sequence <= previous || removal.Sequence > To || removal.Removed >= removal.Sequence)
            {
                return false;
            }

            previous = removal.Sequence;
        }

        return true;
    }

    public override string ToString() =>
        $"{(IsDelta ? "delta" : "chunk")} {Replica} ({From}, {To}] as of {AsOf}, latest version {LatestVersion}: {Entries.Length} live"
        + (IsDelta ? $", {Removals.Length} removed" : "");
}

/// <summary>How much of a replica a receiver has. The sender uses it to decide what to send next.</summary>
/// <param name="Context">The highest contiguous sequence applied. A sender whose log reaches back this far sends deltas from here.</param>
/// <param name="SnapshotReceivedTo">
/// Where the next chunk of a running catch-up begins: every dot up to here is known as of a version above the context. Zero if no catch-up
/// runs.
/// </param>
/// <param name="SnapshotVersion">
/// The lowest version as of which a dot up to <paramref name="SnapshotReceivedTo"/> is known. A sender whose log reaches back this far
/// sends the later operations with the next chunks, so one pass of chunks is enough however much changes meanwhile. Zero if no catch-up
/// runs.
/// </param>
internal readonly record struct PullPosition(ulong Context, ulong SnapshotReceivedTo, ulong SnapshotVersion);

/// <summary>
/// The outcome of applying a <see cref="ReplicaChanges"/>. Only <see cref="Applied"/> and <see cref="Incomplete"/> touch the state.
/// </summary>
internal enum ApplyVerdict
{
    /// <summary>The message was applied, and the receiver is now as up to date on the replica as the sender.</summary>
    Applied,

    /// <summary>The message was applied, but other dots are still missing and the receiver must request them.</summary>
    Incomplete,

    /// <summary>The receiver already knew everything in the message.</summary>
    Stale,

    /// <summary>The replica's node is unknown, or its presences are being unlisted: dropped. Gossip repairs the loss.</summary>
    UnknownReplica,

    /// <summary>Another node claims a newer version of the local replica. The message is dropped and counted.</summary>
    OwnReplica,

    /// <summary>The message contradicts itself, or names a topic of another shard: dropped and counted.</summary>
    Malformed,

    /// <summary>The receiver tracks the dots that it has as ranges, and the message would make too many: dropped and counted.</summary>
    TooScattered,
}
