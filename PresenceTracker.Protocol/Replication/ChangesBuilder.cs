namespace PresenceTracker.Protocol.Replication;

/// <summary>Builds size-limited messages that bring a peer up to date on one replica (the data of one shard of one node).</summary>
/// <remarks>
/// A delta carries a range of operations, including removals, and needs the replica's log, which has only the recent ones. A chunk is a
/// range of a snapshot. One response has several such messages (parts). A context, or version, is the sequence number up to which a node
/// has applied all of a replica's operations. An entry's dot is the sequence number of the operation that wrote it.
/// </remarks>
internal static class ChangesBuilder
{
    // About the number of entries that fit into one message.
    private const ulong EntriesExpected = 256;

    // Marks a message as a chunk. A delta without removals has an empty array instead.
    private static readonly ImmutableArray<Removal> NoRemovals = default;

    /// <summary>
    /// Builds deltas from the peer's context if the log reaches back that far, and otherwise chunks from where the peer's chunks end. The
    /// messages are always as of this node's own context of the replica.
    /// </summary>
    /// <remarks>
    /// A snapshot can take several responses. The peer has it up to the dot <c>SnapshotReceivedTo</c> (0 if none), as of
    /// <c>SnapshotVersion</c>. If the log reaches back to that version, deltas from there precede the next chunks. Without them, a
    /// completed snapshot would lack everything that changed during its transfer.
    /// </remarks>
    public static ImmutableArray<ReplicaChanges> Build(ReplicaState replica, PullPosition position, int bytesMax, int partsMax)
    {
        var version = replica.Context;
        if (version <= position.Context)
        {
            return [];
        }

        List<ReplicaChanges> parts = [];
        if (position.Context >= replica.Log.Start)
        {
            AddDeltas(parts, replica, position.Context, bytesMax, partsMax);
            if (position.SnapshotReceivedTo == 0 || parts[^1].To == version)
            {
                return [.. parts];
            }

            // The deltas do not fit into one response, so continue with chunks. At the next pull the log may no longer reach back this far,
            // and the chunks sent so far would be wasted.
            parts.Clear();
        }

        var chunksTo = version;
        if (position.SnapshotReceivedTo > 0 && position.SnapshotVersion >= replica.Log.Start && position.SnapshotVersion < version)
        {
            // Leave one part for the chunks, or they would never advance. They stop at that version, because deltas carry later dots.
            AddDeltas(parts, replica, position.SnapshotVersion, bytesMax, partsMax - 1);
            chunksTo = parts.Count > 0 ? position.SnapshotVersion : version;
        }

        for (var from = position.SnapshotReceivedTo; from < chunksTo && parts.Count < partsMax; )
        {
            from = Add(parts, ChunkFrom(replica, from, chunksTo, bytesMax), bytesMax);
        }

        return [.. parts];
    }

    private static void AddDeltas(List<ReplicaChanges> parts, ReplicaState replica, ulong from, int bytesMax, int partsMax)
    {
        while (from < replica.Context && parts.Count < partsMax)
        {
            from = Add(parts, DeltaFrom(replica, from, replica.Context, bytesMax), bytesMax);
        }
    }

    private static ulong Add(List<ReplicaChanges> parts, ReplicaChanges part, int bytesMax)
    {
        if (part.To <= part.From)
        {
            throw new InvariantViolationException($"No entry of {part.Replica} after {part.From} fits into {bytesMax} bytes.");
        }

        parts.Add(part);
        return part.To;
    }

    /// <summary>Builds the next delta. If it would grow too large, it ends early and is as of its own end.</summary>
    private static ReplicaChanges DeltaFrom(ReplicaState replica, ulong from, ulong version, int bytesMax)
    {
        // Fetches one more removal than fits, to detect that the delta must be cut.
        var removals = replica.Log.Between(from, version, (bytesMax / Removal.EncodedBytesMax) + 1);
        var entries = ImmutableArray.CreateBuilder<Presence>((int)Math.Min(version - from, EntriesExpected));
        var bytes = 0;
        var removal = 0;
        var to = version;
        foreach (var entry in replica.Entries.Between(from, version))
        {
            var more = entry.EncodedBytesMax;
            if (!FitRemovalsThrough(entry.Dot - 1) || bytes + more + Removal.EncodedBytesMax > bytesMax)
            {
                to = LastFitting();
                break;
            }

            entries.Add(entry);
            bytes += more;
        }

        if (to == version && !FitRemovalsThrough(version))
        {
            to = LastFitting();
        }

        // The delta includes the removal at the sequence where it is cut, because an update's entry and its removal share one sequence.
        var end = removal;
        while (end < removals.Length && removals[end].Sequence <= to)
        {
            end++;
        }

        return new ReplicaChanges(replica.Id, from, to, AsOf: to, replica.LatestVersion, entries.ToImmutable(), removals[..end]);

        bool FitRemovalsThrough(ulong sequence)
        {
            while (removal < removals.Length && removals[removal].Sequence <= sequence)
            {
                var more = removals[removal].EncodedBytes;
                if (bytes + more > bytesMax)
                {
                    return false;
                }

                bytes += more;
                removal++;
            }

            return true;
        }

        ulong LastFitting() => Math.Max(entries.Count > 0 ? entries[^1].Dot : 0, removal > 0 ? removals[removal - 1].Sequence : 0);
    }

    private static ReplicaChanges ChunkFrom(ReplicaState replica, ulong from, ulong end, int bytesMax)
    {
        var entries = ImmutableArray.CreateBuilder<Presence>();
        var bytes = 0;
        var to = end;
        foreach (var entry in replica.Entries.Between(from, end))
        {
            bytes += entry.EncodedBytesMax;
            if (bytes > bytesMax)
            {
                to = entries.Count == 0 ? from : entries[^1].Dot;
                break;
            }

            entries.Add(entry);
        }

        return new ReplicaChanges(replica.Id, from, to, AsOf: replica.Context, replica.LatestVersion, entries.ToImmutable(), NoRemovals);
    }
}
