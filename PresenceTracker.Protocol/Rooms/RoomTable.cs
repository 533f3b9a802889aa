using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// Holds the value of each room, publishes its changes, and ends the rooms that have been empty and unwritten for their idle timeout.
/// </summary>
/// <remarks>
/// A node renews the value of each room in which it lists a presence, and ends a room whose value has not changed for the timeout. Both use
/// the monotonic clock, so a wrong wall clock ends no room. A renewal also restores the room on a node that has ended it in a partition.
/// </remarks>
/// <param name="bytesMax">
/// The memory of the rooms that this node opens. Writes to open rooms and those of other nodes get twice that, because both sides of a
/// partition may have filled their tables. Rooms that are not open get half of it, on top.
/// </param>
/// <param name="utcNow">Returns the wall clock in UTC ticks.</param>
/// <param name="isOccupied">Whether this node lists any presence in the topic, visible or not.</param>
internal sealed class RoomTable(long bytesMax, Func<long> utcNow, Func<string, bool> isOccupied)
{
    // The objects and table slots of one room, here and in the copy for readers.
    private const int RowBytes = 250;

    // A room is checked this often per idle timeout, and renewed at every second check at the latest.
    private const int SweepsPerTimeout = 8;

    // Longer than it takes to mark a silent node down. A node that was not silent has published its newcomers by then.
    private static readonly TimeSpan SeatTime = TimeSpan.FromSeconds(15);

    private readonly LookupTable<string, (MonotonicTime Changed, MonotonicTime Written)> _times = new();
    private long _openBytes;
    private long _endedBytes;
    private long _forgottenAt;
    private MonotonicTime? _sweepAt;

    public ReplicatedTable<string, RoomValue> Rows { get; } = new(RoomValue.Merge);

    /// <summary>The estimated memory of all rooms.</summary>
    public long Bytes => _openBytes + _endedBytes;

    public RoomValue this[string room] => Rows.Find(room)?.Value ?? RoomValue.None;

    /// <summary>Returns the stamp for a write. It exceeds the tombstones that this node has removed, which peers may still have.</summary>
    public long NextStamp(string room)
    {
        var value = this[room];
        return value.NextStamp(value.IsOpen ? utcNow() : Math.Max(utcNow(), _forgottenAt + 1));
    }

    public ImmutableArray<RoomSeat> RecentSeats(string room, MonotonicTime now) =>
        _times.TryGet(room, out var times) && now - times.Written < SeatTime ? this[room].Seats : [];

    /// <summary>Whether this node has admitted that newcomer so long ago that other nodes list it.</summary>
    public bool IsOld(RoomSeat ownSeat) => utcNow() - ownSeat.Member.Place.AdmittedAt >= SeatTime.Ticks;

    /// <summary>Whether this node may write the value. Open rooms get more memory, so that a flood of new rooms stops no game.</summary>
    public bool HasMemoryFor(string room, RoomValue value) => Fits(room, value, this[room].IsOpen ? 2 * bytesMax : bytesMax);

    /// <summary>Merges a row from the ring, unless this node has no memory for it.</summary>
    public void Replicate(string room, RoomValue value, NodeId from, IPartContext context)
    {
        if (Fits(room, RoomValue.Merge(this[room], value), 2 * bytesMax))
            Merge(room, value, from, context);
        else
            context.Execute(new RoomRejected(from));
    }

    /// <summary>Merges a value of a round. Its writer has checked the memory, and the next decision must see it.</summary>
    /// <param name="from">The node that has written the value, or passed it on; null for this node.</param>
    public void Merge(string room, RoomValue value, NodeId? from, IPartContext context)
    {
        // The sender has not seen the room's members, so outrank its tombstone. A close still applies.
        var before = this[room];
        if (from is not null && before.IsOpen && value.ExpiredAt >= before.ActiveAt && isOccupied(room))
            Store(room, before with { ActiveAt = value.NextStamp(utcNow()) }, source: 0, context);

        Store(room, value, from?.Incarnation.ProcessId ?? 0, context);
    }

    /// <summary>Restarts the idle timeout of an open room.</summary>
    public void Renew(string room, IPartContext context)
    {
        var value = this[room];
        if (value.IsOpen && AgeOf(room, context.Now) >= SweepIntervalOf(value))
            Store(room, value with { ActiveAt = value.NextStamp(utcNow()) }, source: 0, context);
    }

    public void Sweep(SweepDue due, IPartContext context)
    {
        if (due.At != _sweepAt)
            return;

        _sweepAt = null;
        Remove((room, value) => !value.IsOpen && IsObsolete(room, value, context.Now), context);
        foreach (var (room, value, _, _) in Rows.After(0).ToList())
        {
            ScheduleSweep(SweepIntervalOf(value), context);
            if (!value.IsOpen)
                continue;

            // The last member can have left up to two sweeps after the last renewal.
            if (isOccupied(room))
                Renew(room, context);
            else if (AgeOf(room, context.Now) >= value.IdleTimeout + (2 * SweepIntervalOf(value)))
                Store(room, value.Ended() with { ExpiredAt = value.ActiveAt }, source: 0, context);
        }
    }

    private static TimeSpan SweepIntervalOf(RoomValue value) => value.IdleTimeout / SweepsPerTimeout;

    private static long SizeOf(string room, RoomValue value) => RowBytes + (sizeof(char) * room.Length) + value.EncodedBytes;

    private TimeSpan AgeOf(string room, MonotonicTime now) => now - _times.GetOrAddRef(room).Changed;

    private bool Fits(string room, RoomValue value, long limit)
    {
        var before = this[room];
        var growth = SizeOf(room, value) - (before.IsOpen ? SizeOf(room, before) : 0);
        return !value.IsOpen || growth <= 0 || _openBytes + growth <= limit;
    }

    private bool IsObsolete(string room, RoomValue ended, MonotonicTime now)
    {
        var hasDuties = ended.Duties != default;
        if (!RecentSeats(room, now).IsEmpty || (hasDuties && isOccupied(room)))
        {
            _times.GetOrAddRef(room).Changed = now;
            return false;
        }

        // After a close, a tombstone must outlast the copies of nodes that were away. Any other one only has to reach the neighbors.
        var keptFor = ended.ClosedAt > 0 || hasDuties ? 2 * ended.IdleTimeout : SweepIntervalOf(ended);
        return AgeOf(room, now) >= keptFor;
    }

    private void Store(string room, RoomValue value, ulong source, IPartContext context)
    {
        var before = Rows.Find(room)?.Value;
        if (!Rows.Merge(room, value, source))
            return;

        var after = this[room];
        if (before is not null)
            Count(room, before, -1);
        Count(room, after, 1);

        ref var times = ref _times.GetOrAddRef(room);
        times.Changed = context.Now;
        if (after.WrittenAt != before?.WrittenAt)
            times.Written = context.Now;

        context.Execute(new RoomPublished(room, after));
        ScheduleSweep(SweepIntervalOf(after), context);
        if (_endedBytes > bytesMax / 2)
            RemoveOldestEnded(context);
    }

    private void Count(string room, RoomValue value, int sign)
    {
        if (value.IsOpen)
            _openBytes += sign * SizeOf(room, value);
        else
            _endedBytes += sign * SizeOf(room, value);
    }

    // By stamp, so that all nodes remove the same ones, and do not keep passing them around.
    private void RemoveOldestEnded(IPartContext context)
    {
        var stamps = Rows.After(0).Where(row => !row.Value.IsOpen).Select(row => row.Value.ActiveAt).Order().ToList();
        var lastOfOldestQuarter = stamps[stamps.Count / 4];
        Remove((_, value) => !value.IsOpen && value.ActiveAt <= lastOfOldestQuarter, context);
    }

    /// <summary>Removes rows on this node only.</summary>
    private void Remove(Func<string, RoomValue, bool> match, IPartContext context)
    {
        var count = Rows.Count;
        Rows.RemoveAll(row =>
        {
            if (!match(row.Key, row.Value))
                return false;

            Count(row.Key, row.Value, -1);
            _forgottenAt = Math.Max(_forgottenAt, row.Value.ActiveAt);
            _times.Remove(row.Key);
            context.Execute(new RoomForgotten(row.Key, _forgottenAt));
            return true;
        });
        if (Rows.Count == count)
            return;

        Rows.TrimExcess();
        _times.TrimExcess();
    }

    private void ScheduleSweep(TimeSpan after, IPartContext context)
    {
        if (_sweepAt <= context.Now + after)
            return;

        _sweepAt = context.Now + after;
        context.Schedule(new SweepDue(_sweepAt.Value), after);
    }

    public sealed record SweepDue(MonotonicTime At);
}

/// <summary>The effect that shows a room's new value to this node's readers.</summary>
internal sealed record RoomPublished(string Room, RoomValue Value);

/// <summary>The effect that removes a room that is not open from the readers' copy.</summary>
/// <param name="ForgottenAt">The latest stamp of all rooms that were removed.</param>
internal sealed record RoomForgotten(string Room, long ForgottenAt);

/// <summary>The effect that counts a peer's room for which this node has no memory.</summary>
internal sealed record RoomRejected(NodeId From);
