using System.Text;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// One record of the operation log: at <paramref name="Sequence"/> the replica removed the dot <paramref name="Removed"/>.
/// </summary>
/// <remarks>A dot is the sequence number of the operation that last wrote a presence.</remarks>
/// <param name="Sequence">The sequence of the update or untrack.</param>
/// <param name="Removed">The dot that is obsolete from then on; always below <paramref name="Sequence"/>.</param>
/// <param name="Cause">
/// With <see cref="RemovalCause.Updated"/> the sequence is itself the dot of the presence's new meta.
/// </param>
internal readonly record struct Removal(ulong Sequence, ulong Removed, RemovalCause Cause)
{
    /// <summary>
    /// The most bytes that a removal without text takes on the wire: a sequence, a dot and a cause as varints, with their tags and lengths.
    /// </summary>
    public const int EncodedBytesMax = 26;

    // A tag and a length. The enclosing lengths may also grow by a byte.
    private const int TextOverheadBytes = 8;

    // A tag and a varint.
    private const int EndBytes = 11;

    /// <summary>The reason text for <see cref="RemovalCause.Removed"/>; null otherwise.</summary>
    public string? Text { get; init; }

    /// <summary>If a caller has ended a lease, the <see cref="LeaseStamp.Ticks"/> of that end; otherwise 0.</summary>
    public long EndTicks { get; init; }

    /// <summary>The most bytes that this removal takes on the wire.</summary>
    public int EncodedBytes => EncodedBytesMax + TextBytes + (EndTicks == 0 ? 0 : EndBytes);

    private int TextBytes => Text is null ? 0 : TextOverheadBytes + Encoding.UTF8.GetByteCount(Text);

    /// <summary>Why a lease's copy ends for a newer one. Readers of a visible copy must not learn of an invisible successor.</summary>
    internal static RemovalCause CauseOfReplacement(Presence? own, bool isSuccessorInvisible) =>
        isSuccessorInvisible && own is { IsInvisible: false } ? RemovalCause.Untracked : RemovalCause.Replaced;

    internal static LeaveReason ReasonOf(RemovalCause cause) =>
        cause == RemovalCause.Superseded ? LeaveReason.Replaced : (LeaveReason)cause;
}

/// <summary>Why a dot is no longer live: it was superseded by an update, or its presence left.</summary>
internal enum RemovalCause
{
    Updated = 0,
    Untracked = LeaveReason.Untracked,
    Replaced = LeaveReason.Replaced,
    OwnerDied = LeaveReason.OwnerDied,
    ConnectionLost = LeaveReason.ConnectionLost,
    LeaseExpired = LeaveReason.LeaseExpired,
    Removed = LeaveReason.Removed,

    /// <summary>A later attempt of the same client has joined the topic. Readers see <see cref="LeaveReason.Replaced"/>.</summary>
    Superseded = 100,
}
