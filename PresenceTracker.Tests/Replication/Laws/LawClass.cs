namespace PresenceTracker.Tests.Replication.Laws;

/// <summary>
/// Situations that a random test case can cover. Each property test lists those that it requires, and fails if one is rare. The Under, At
/// and Over flags mean one below, exactly at and one above the limit of the log, of a message, or of a visibility slice.
/// </summary>
[Flags]
internal enum LawClass
{
    None = 0,
    ThreeReplicas = 1 << 0,
    Update = 1 << 1,
    Split = 1 << 2,
    Chunk = 1 << 3,
    Relay = 1 << 4,
    Loss = 1 << 5,
    Repetition = 1 << 6,
    Disorder = 1 << 7,
    Supersession = 1 << 8,
    Epoch = 1 << 9,
    Rename = 1 << 10,
    Hide = 1 << 11,
    Show = 1 << 12,
    Purge = 1 << 13,
    Reversal = 1 << 14,
    Hold = 1 << 15,
    LogUnder = 1 << 16,
    LogAt = 1 << 17,
    LogOver = 1 << 18,
    MessageUnder = 1 << 19,
    MessageAt = 1 << 20,
    MessageOver = 1 << 21,
    WalkUnder = 1 << 22,
    WalkAt = 1 << 23,
    WalkOver = 1 << 24,

    /// <summary>More operations occurred during a catch-up than the log holds.</summary>
    LogOutrun = 1 << 25,

    /// <summary>A node ended its presence of a lease, because another node took the lease over.</summary>
    Yield = 1 << 26,

    Messages = ThreeReplicas | Update | Split | Chunk | Relay | Loss | Repetition | Disorder,
    Membership = Supersession | Epoch | Rename | Hide | Show | Purge | Reversal | Hold,
    Thresholds = LogUnder | LogAt | LogOver | MessageUnder | MessageAt | MessageOver | WalkUnder | WalkAt | WalkOver,
    All = Messages | Membership | Thresholds | Yield,
}

/// <summary>Determines which boundary cases of the log and message size limits a pull response covers.</summary>
internal static class LawSizes
{
    public static int BytesOf(Dots dots) =>
        (dots.Entries.Length * LawWorld.EntryBytes) + (dots.IsDelta ? dots.Removals.Length * LawWorld.RemovalBytes : 0);

    /// <param name="parts">The response to a pull from <paramref name="from"/>.</param>
    /// <param name="version">The sender's version of the replica.</param>
    public static LawClass Of(ImmutableArray<Dots> parts, ulong from, ulong version, ReplicaHistory history, PresenceSetOptions options)
    {
        if (parts.IsEmpty)
        {
            return LawClass.None;
        }

        var log = options.OperationLogBytesMax / OperationLog.BytesPerRemoval;
        var seen = (history.RemovalsIn(from, version).Count() - log) switch
        {
            -1 => LawClass.LogUnder,
            0 => LawClass.LogAt,
            1 => LawClass.LogOver,
            _ => LawClass.None,
        };
        seen |= parts.Length > 1 ? LawClass.Split : LawClass.None;
        seen |= parts.Any(part => !part.IsDelta) ? LawClass.Chunk : LawClass.None;
        if (parts[^1].To < version)
        {
            return seen;
        }

        return seen
            | (parts.Sum(BytesOf) - options.MessageBytesMax) switch
            {
                -1 => LawClass.MessageUnder,
                0 => LawClass.MessageAt,
                1 => LawClass.MessageOver,
                _ => LawClass.None,
            };
    }
}
