namespace PresenceTracker.Protocol.LastSeen;

/// <summary>When a key (a user) last went offline. Nodes exchange these values and keep the higher rank. Times are UTC ticks.</summary>
/// <param name="Rank">Decides a merge: the latest time at which the writer is certain that the key was still listed as online.</param>
/// <param name="At">The user's last sign of life, which readers get.</param>
/// <remarks>
/// There are four kinds. The user's own node reports a normal leave (At = Rank) or a timeout (At &lt; Rank: the user stayed listed after
/// falling silent). Another node writes an estimate (usually At &gt; Rank: it saw the leave at At, but late), which those reports outrank.
/// A tombstone (At = 0) means that the application erased the time at Rank. A merge takes <see cref="Max"/>. In the two cases that the last
/// two methods detect, it then keeps the higher rank, but takes At from the loser.
/// </remarks>
internal readonly record struct LastSeenValue(long Rank, long At)
{
    // A sign-out or a page that closes takes a moment to reach the tracker, so a sign of life this soon after an erasure is erased too.
    private const long DisconnectDelay = TimeSpan.TicksPerSecond;

    /// <summary>When the presence was removed, as far as this value shows.</summary>
    internal long LeftAt => Math.Max(Rank, At);

    internal bool IsErased => At == 0 && Rank > 0;

    // Leaves at the same moment raise the rank by a tick each.
    internal bool IsTimeout => At > 0 && Rank - At > TimeSpan.TicksPerMillisecond;

    // A tombstone wins a tie, so that no copy of the erased time returns under the tombstone's rank.
    internal static LastSeenValue Max(LastSeenValue one, LastSeenValue other) =>
        (one.Rank, one.IsErased, one.At).CompareTo((other.Rank, other.IsErased, other.At)) >= 0 ? one : other;

    /// <summary>Whether this is a tombstone that also covers a user who was still listed, but had already gone silent by then.</summary>
    internal bool ErasesSilenceSince(long aliveAt) => IsErased && aliveAt <= Rank + DisconnectDelay;

    /// <summary>Whether this tombstone loses to the timeout of a user who was already silent at the erasure. At must stay 0.</summary>
    internal bool ErasesLaterTimeout(LastSeenValue other) =>
        other.At > 0 && other.At < other.Rank && ErasesSilenceSince(other.At) && other.Rank - Rank > TimeSpan.TicksPerMillisecond;

    /// <summary>
    /// Whether this value outranks a report (not an estimate) with a later sign of life, as when one device times out after another has
    /// left normally. Both methods ignore a lead under 1 ms, which means that the writer knew the other value and overrode it on purpose.
    /// </summary>
    internal bool MasksLaterSignOfLife(LastSeenValue other) =>
        !IsErased && other.At > At && other.Rank >= other.At && Rank - other.Rank > TimeSpan.TicksPerMillisecond;
}
