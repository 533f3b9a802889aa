using System.Text;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>One top-level field of a room's state: a last-writer-wins register.</summary>
/// <param name="Stamp">Orders the writes of this field. See <see cref="RoomValue.NextStamp"/>.</param>
/// <param name="Json">The value in UTF-8; empty if the last write has omitted the field.</param>
internal readonly record struct RoomField(string Name, long Stamp, ImmutableArray<byte> Json)
{
    /// <summary>An upper bound of the tags, lengths and stamps of a field or a row on the wire.</summary>
    public const int OverheadBytes = 64;

    public int EncodedBytes => OverheadBytes + Encoding.UTF8.GetByteCount(Name) + Json.Length;

    /// <summary>Returns the later write. Equal stamps are ordered by content, so that all nodes choose the same one.</summary>
    public static RoomField Later(RoomField one, RoomField other) =>
        (one.Stamp == other.Stamp ? one.Json.AsSpan().SequenceCompareTo(other.Json.AsSpan()) >= 0 : one.Stamp > other.Stamp) ? one : other;

    public bool Equals(RoomField other) => Name == other.Name && Stamp == other.Stamp && Json.AsSpan().SequenceEqual(other.Json.AsSpan());

    public override int GetHashCode() => Stamp.GetHashCode();

    public override string ToString() => $"{Name}={Encoding.UTF8.GetString(Json.AsSpan())}@{Stamp}";
}
