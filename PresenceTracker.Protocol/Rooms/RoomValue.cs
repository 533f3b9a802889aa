using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// What the cluster has decided about one room: a last-writer-wins register (Shapiro et al., "A comprehensive study of CRDTs", 2011,
/// §3.2.1). Its writes have one order, except in a partition. After that, the value of one side wins as a whole.
/// </summary>
/// <remarks>
/// Deviation: a tombstone drops the state, so merging is not associative. Nodes still converge, because they forward every value that a
/// merge has changed. All stamps are from <see cref="NextStamp"/>, or 0.
/// </remarks>
internal sealed record RoomValue
{
    public const int StateBytesMax = 32 * 1024;

    public const int WritersMax = 16;

    public const int SeatsBytesMax = 16 * 1024;

    public static readonly TimeSpan IdleTimeoutMin = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan IdleTimeoutMax = TimeSpan.FromDays(30);

    // An upper bound of a row's tags, lengths, stamps and duties on the wire.
    private const int OverheadBytes = 112;

    /// <summary>The value of a room that was never written.</summary>
    public static RoomValue None { get; } = new();

    /// <summary>Null unless the room is open.</summary>
    public Meta? State { get; init; }

    /// <summary>The stamp of the write that opened the room. A later close ends the state, whenever that was written.</summary>
    public long OpenedAt { get; init; }

    public long WrittenAt { get; init; }

    public long ClosedAt { get; init; }

    /// <summary>The stamp of the latest write or renewal.</summary>
    public long ActiveAt { get; init; }

    /// <summary>The <see cref="ActiveAt"/> at which a node has ended the room as idle. Any later activity undoes that.</summary>
    public long ExpiredAt { get; init; }

    /// <summary>How long the room stays without members and writes.</summary>
    public TimeSpan IdleTimeout { get; init; }

    /// <summary>The last write of each recent writer that led to this value, oldest first. Empty in a row from a node of 0.14.</summary>
    public ImmutableArray<RoomWriter> Writers { get; init; } = [];

    /// <summary>The newcomers whose nodes may not have published them yet, oldest first.</summary>
    public ImmutableArray<RoomSeat> Seats { get; init; } = [];

    public RoomDuties Duties { get; init; }

    public bool IsOpen => State is not null;

    public int SeatsBytes => Seats.Sum(seat => seat.Member.EncodedBytes);

    public int EncodedBytes => OverheadBytes + (State?.Utf8.Length ?? 0) + (Writers.Length * RoomWriter.EncodedBytes) + SeatsBytes;

    /// <summary>The process id of the node that wrote last; 0 if it is unknown.</summary>
    public ulong LastWriter => Writers.IsEmpty ? 0 : Writers[^1].Process;

    private ReadOnlySpan<byte> StateJson => State is null ? [] : State.Utf8.Span;

    public static RoomValue Merge(RoomValue one, RoomValue other)
    {
        var closedAt = Math.Max(one.ClosedAt, other.ClosedAt);
        var expiredAt = Math.Max(one.ExpiredAt, other.ExpiredAt);
        var first = one.After(closedAt, expiredAt);
        var second = other.After(closedAt, expiredAt);
        var winner = CompareWrites(first, second) >= 0 ? first : second;
        return winner with { ActiveAt = Math.Max(one.ActiveAt, other.ActiveAt) };
    }

    /// <summary>
    /// A hybrid logical clock (Kulkarni et al., 2014) in UTC ticks. Deviation: each room has its own, so a node with a wrong clock affects
    /// only the rooms that it writes, and those that open after one of these has ended.
    /// </summary>
    public long NextStamp(long utcNow) => Math.Min(Math.Max(utcNow, ActiveAt + 1), UtcTicks.Max);

    /// <summary>Returns the value without anything that ends with the room.</summary>
    public RoomValue Ended() => this with { State = null, OpenedAt = 0, Seats = [], Duties = default };

    /// <summary>Returns the value as the result of that write.</summary>
    public RoomValue WrittenBy(RoomWriter writer)
    {
        var others = Writers.RemoveAll(earlier => earlier.Process == writer.Process);
        return this with { WrittenAt = writer.Stamp, ActiveAt = writer.Stamp, Writers = [.. others.TakeLast(WritersMax - 1), writer] };
    }

    /// <summary>Whether that write, which must be the latest of its node, has led to this value.</summary>
    /// <returns>Null if so many nodes have written since that it is no longer known.</returns>
    public bool? Includes(RoomWriter write)
    {
        if (Writers.Contains(write))
            return true;

        var mayBeForgotten = Writers.Length == WritersMax && Writers[0].Stamp > write.Stamp;
        return mayBeForgotten ? null : false;
    }

    public bool HasSameState(RoomValue other) => State == other.State || StateJson.SequenceEqual(other.StateJson);

    public bool Equals(RoomValue? other) =>
        other is not null
        && (ClosedAt, ActiveAt, ExpiredAt) == (other.ClosedAt, other.ActiveAt, other.ExpiredAt)
        && CompareWrites(this, other) == 0;

    public override int GetHashCode() => ActiveAt.GetHashCode();

    public override string ToString() => $"{State} written {WrittenAt}, closed {ClosedAt}, active {ActiveAt}, {Seats.Length} seats";

    // A writer and a stamp identify a write. The rest orders the rows of 0.14, which name no writer, in the same way on all nodes.
    private static int CompareWrites(RoomValue one, RoomValue other)
    {
        var byWrite = (one.IsOpen, one.WrittenAt, one.LastWriter).CompareTo((other.IsOpen, other.WrittenAt, other.LastWriter));
        if (byWrite != 0)
            return byWrite;

        var byOpening = (one.OpenedAt, one.IdleTimeout).CompareTo((other.OpenedAt, other.IdleTimeout));
        return byOpening != 0 ? byOpening : one.StateJson.SequenceCompareTo(other.StateJson);
    }

    private RoomValue After(long closedAt, long expiredAt)
    {
        var hasEnded = IsOpen && (OpenedAt <= closedAt || ActiveAt <= expiredAt);
        return (hasEnded ? Ended() : this) with { ClosedAt = closedAt, ExpiredAt = expiredAt };
    }
}

/// <summary>Identifies a write of a room.</summary>
internal readonly record struct RoomWriter(ulong Process, long Stamp)
{
    public const int EncodedBytes = 24;
}

/// <summary>A newcomer that the node with this process id has admitted.</summary>
internal sealed record RoomSeat(ulong Process, RoomPresence Member);
