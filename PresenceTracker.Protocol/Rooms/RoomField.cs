using System.Text;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>One top-level field of a room's state: a last-writer-wins register.</summary>
/// <param name="Stamp">Orders the writes of this field. See <see cref="RoomValue.NextStamp"/>.</param>
/// <param name="Json">The value in UTF-8; empty if the last write has omitted the field.</param>
/// <param name="IsInitial">Whether a write has added the field without changing it. It then loses against any change.</param>
internal readonly record struct RoomField(string Name, long Stamp, ImmutableArray<byte> Json, bool IsInitial)
{
    /// <summary>An upper bound of the tags, lengths and stamps of a field or a row on the wire.</summary>
    public const int OverheadBytes = 64;

    public int EncodedBytes => OverheadBytes + Encoding.UTF8.GetByteCount(Name) + Json.Length;

    // Stamps are positive.
    private long Rank => IsInitial ? -Stamp : Stamp;

    /// <summary>
    /// Returns the later change, or else the earlier initial value. Equal stamps are ordered by content, so that all nodes choose the same.
    /// </summary>
    public static RoomField Merge(RoomField one, RoomField other) =>
        (one.Rank == other.Rank ? one.Json.AsSpan().SequenceCompareTo(other.Json.AsSpan()) >= 0 : one.Rank > other.Rank) ? one : other;

    public bool Equals(RoomField other) => Name == other.Name && Rank == other.Rank && Json.AsSpan().SequenceEqual(other.Json.AsSpan());

    public override int GetHashCode() => Stamp.GetHashCode();

    public override string ToString() => $"{Name}={Encoding.UTF8.GetString(Json.AsSpan())}@{Rank}";
}
