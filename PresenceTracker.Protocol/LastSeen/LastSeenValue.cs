namespace PresenceTracker.Protocol.LastSeen;

/// <summary>When a key (a user) last went offline. Nodes exchange these values and keep the higher rank. Times are UTC ticks.</summary>
/// <param name="Rank">
/// A time at which the key was certainly still listed as online. The user's own node knows the exact time of the removal. Other nodes know
/// only a lower bound, so a report of the user's node outranks what they inferred from its silence.
/// </param>
/// <param name="At">The last sign of life, which readers get. A user who timed out stayed listed after it, so then At &lt; Rank.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LastSeenValue(long Rank, long At)
{
    // A sign-out or a page that closes takes a moment to reach the tracker, so a sign of life this soon after an erasure is erased too.
    private const long DisconnectDelay = TimeSpan.TicksPerSecond;

    /// <summary>When the presence was removed, as far as this value shows.</summary>
    internal long LeftAt => Math.Max(Rank, At);

    /// <summary>Whether this is a tombstone: the application erased the time, and the rank says when.</summary>
    internal bool IsErased => At == 0 && Rank > 0;

    // A tombstone wins a tie, because nodes before release 0.5 combine its rank with the erased time and send that back.
    internal static LastSeenValue Max(LastSeenValue one, LastSeenValue other) =>
        (one.Rank, one.IsErased, one.At).CompareTo((other.Rank, other.IsErased, other.At)) >= 0 ? one : other;

    /// <summary>Whether this is a tombstone that also covers a user who was still listed, but had already gone silent by then.</summary>
    internal bool ErasesSilenceSince(long aliveAt) => IsErased && aliveAt <= Rank + DisconnectDelay;

    /// <summary>
    /// Whether this is a tombstone, and the other value a higher-ranked timeout of a user who was already silent at the erasure. The caller
    /// then raises the tombstone to that rank. A tiny difference in rank does not count, as in <see cref="MasksLaterSignOfLife"/>.
    /// </summary>
    internal bool ErasesLaterTimeout(LastSeenValue other) =>
        other.At > 0 && other.At < other.Rank && ErasesSilenceSince(other.At) && other.Rank - Rank > TimeSpan.TicksPerMillisecond;

    /// <summary>
    /// Whether this value outranks an exact report of the user's own node (Rank &gt;= At) that has a later sign of life, as when one device
    /// times out after another has left normally. The caller then combines this rank with that time. A tiny difference in rank does not
    /// count, because a node that deliberately overrides a time from a fast clock raises the rank by only a tick.
    /// </summary>
    internal bool MasksLaterSignOfLife(LastSeenValue other) =>
        !IsErased && other.At > At && other.Rank >= other.At && Rank - other.Rank > TimeSpan.TicksPerMillisecond;
}
