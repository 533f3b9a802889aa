using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// The replicated state of one room: a map of last-writer-wins registers (Shapiro et al., "A comprehensive study of CRDTs", 2011, §3.2.1).
/// A value without fields is the tombstone of a room that has ended.
/// </summary>
/// <remarks>
/// Deviation: a tombstone drops the fields, so merging is not associative. If a room ends on one node while another writes it, the order
/// of the merges decides whether the ended fields stay. Nodes still converge, because they forward every value that a merge has changed.
/// </remarks>
/// <param name="ClosedAt">The stamp of the latest close, or 0. No field with this stamp or an earlier one exists.</param>
/// <param name="ActiveAt">The stamp of the latest write, close or renewal. A tombstone ends only the activity that it has seen.</param>
/// <param name="IdleTimeout">How long the room stays without members and writes.</param>
/// <param name="Fields">Ordered by name.</param>
internal sealed record RoomValue(long ClosedAt, long ActiveAt, TimeSpan IdleTimeout, ImmutableArray<RoomField> Fields)
{
    public static readonly TimeSpan IdleTimeoutMin = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan IdleTimeoutMax = TimeSpan.FromDays(30);

    /// <summary>The value of a room that was never written.</summary>
    public static RoomValue None { get; } = new(0, 0, TimeSpan.Zero, []);

    public bool HasEnded => Fields.IsEmpty;

    public int EncodedBytes => RoomField.OverheadBytes + Fields.Sum(each => each.EncodedBytes);

    /// <summary>
    /// A hybrid logical clock (Kulkarni et al., 2014) in UTC ticks. Deviation: each room has its own, so a node with a wrong clock affects
    /// only the rooms that it writes, and those that open after one of these has ended.
    /// </summary>
    public long NextStamp(long utcNow) => Math.Min(Math.Max(utcNow, ActiveAt + 1), UtcTicks.Max);

    public static RoomValue Merge(RoomValue one, RoomValue other)
    {
        var order = (one.ActiveAt, one.HasEnded, one.IdleTimeout).CompareTo((other.ActiveAt, other.HasEnded, other.IdleTimeout));
        var later = order >= 0 ? one : other;
        var closedAt = Math.Max(one.ClosedAt, other.ClosedAt);
        return later with { ClosedAt = closedAt, Fields = later.HasEnded ? [] : MergeFields(SinceClose(one), SinceClose(other)) };

        ImmutableArray<RoomField> SinceClose(RoomValue value) => value.Fields.RemoveAll(each => each.Stamp <= closedAt);
    }

    public bool HasSameFields(RoomValue other) => Fields == other.Fields || Fields.AsSpan().SequenceEqual(other.Fields.AsSpan());

    public bool Equals(RoomValue? other) =>
        other is not null
        && (ClosedAt, ActiveAt, IdleTimeout) == (other.ClosedAt, other.ActiveAt, other.IdleTimeout)
        && HasSameFields(other);

    public override int GetHashCode() => ActiveAt.GetHashCode();

    public override string ToString() => $"closed {ClosedAt}, active {ActiveAt}: {string.Join(' ', Fields)}";

    private static ImmutableArray<RoomField> MergeFields(ImmutableArray<RoomField> one, ImmutableArray<RoomField> other)
    {
        var merged = new List<RoomField>(Math.Max(one.Length, other.Length));
        for (var (i, j) = (0, 0); i < one.Length || j < other.Length; )
        {
            var order =
                i == one.Length ? 1
                : j == other.Length ? -1
                : string.CompareOrdinal(one[i].Name, other[j].Name);
            merged.Add(
                order < 0 ? one[i++]
                : order > 0 ? other[j++]
                : RoomField.Merge(one[i++], other[j++])
            );
        }

        // A row must fit into a message. Each write is within the limit of a meta, so only a dozen concurrent ones can exceed that.
        for (var bytes = merged.Sum(each => each.EncodedBytes); bytes > PageLimits.BytesMax; )
        {
            var oldest = merged.MinBy(each => each.Stamp);
            merged.Remove(oldest);
            bytes -= oldest.EncodedBytes;
        }

        return [.. merged];
    }
}
