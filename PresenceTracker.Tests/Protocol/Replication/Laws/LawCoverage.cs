namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// Situations that a random test case can cover. Each property test lists those that it requires, and fails if one is rare. The Under, At
/// and Over flags mean one below, exactly at and one above a limit: of the log of recent removals, of a message, or of the batches in which
/// a node's presences are hidden or shown.
/// </summary>
[Flags]
internal enum LawCoverage
{
    None = 0,

    /// <summary>At least three shards have written presences. A restarted shard counts again.</summary>
    ThreeReplicas = 1 << 0,
    Update = 1 << 1,

    /// <summary>A response needed several messages.</summary>
    Split = 1 << 2,

    /// <summary>A node sent a part of a snapshot instead of individual operations.</summary>
    Chunk = 1 << 3,

    /// <summary>A node passed on another node's changes.</summary>
    Relay = 1 << 4,
    Loss = 1 << 5,
    Duplication = 1 << 6,
    Reordering = 1 << 7,
    Restart = 1 << 8,

    /// <summary>A node learned that a peer's shard had restarted.</summary>
    Epoch = 1 << 9,

    /// <summary>A running peer changed to a newer node id.</summary>
    RaisedIncarnation = 1 << 10,

    /// <summary>A peer went down, which hides its presences until it returns.</summary>
    Hide = 1 << 11,
    Show = 1 << 12,

    /// <summary>A peer was removed, which deletes its presences.</summary>
    Purge = 1 << 13,
    InterruptedVisibilityChange = 1 << 14,
    LeaveGrace = 1 << 15,
    LogUnder = 1 << 16,
    LogAt = 1 << 17,
    LogOver = 1 << 18,
    MessageUnder = 1 << 19,
    MessageAt = 1 << 20,
    MessageOver = 1 << 21,
    VisibilityBatchUnder = 1 << 22,
    VisibilityBatchAt = 1 << 23,
    VisibilityBatchOver = 1 << 24,

    /// <summary>More operations occurred during a catch-up than the log holds.</summary>
    LogOverflow = 1 << 25,

    /// <summary>A node ended its presence of a lease, because another node took the lease over.</summary>
    LeaseTakeover = 1 << 26,

    Messages = ThreeReplicas | Update | Split | Chunk | Relay | Loss | Duplication | Reordering,
    Membership = Restart | Epoch | RaisedIncarnation | Hide | Show | Purge | InterruptedVisibilityChange | LeaveGrace,
    Thresholds =
        LogUnder
        | LogAt
        | LogOver
        | MessageUnder
        | MessageAt
        | MessageOver
        | VisibilityBatchUnder
        | VisibilityBatchAt
        | VisibilityBatchOver,
    All = Messages | Membership | Thresholds | LeaseTakeover,
}

/// <summary>Determines which boundary cases of the log and message size limits a pull response covers.</summary>
internal static class LawSizes
{
    public static int BytesOf(ReplicaChanges changes) =>
        (changes.Entries.Length * LawWorld.EntryBytes) + (changes.IsDelta ? changes.Removals.Length * LawWorld.RemovalBytes : 0);

    /// <param name="parts">The response to a pull from <paramref name="from"/>.</param>
    /// <param name="version">The sender's version of the replica.</param>
    public static LawCoverage Of(
        ImmutableArray<ReplicaChanges> parts,
        ulong from,
        ulong version,
        ReplicaHistory history,
        PresenceSetOptions options
    )
    {
        if (parts.IsEmpty)
        {
            return LawCoverage.None;
        }

        var log = options.OperationLogBytesMax / OperationLog.BytesPerRemoval;
        var seen = (history.RemovalsIn(from, version).Count() - log) switch
        {
            -1 => LawCoverage.LogUnder,
            0 => LawCoverage.LogAt,
            1 => LawCoverage.LogOver,
            _ => LawCoverage.None,
        };
        seen |= parts.Length > 1 ? LawCoverage.Split : LawCoverage.None;
        seen |= parts.Any(part => !part.IsDelta) ? LawCoverage.Chunk : LawCoverage.None;
        if (parts[^1].To < version)
        {
            return seen;
        }

        return seen
            | (parts.Sum(BytesOf) - options.MessageBytesMax) switch
            {
                -1 => LawCoverage.MessageUnder,
                0 => LawCoverage.MessageAt,
                1 => LawCoverage.MessageOver,
                _ => LawCoverage.None,
            };
    }
}
