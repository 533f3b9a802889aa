using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// Holds the state of each room, and publishes its changes. This node's writes get <paramref name="bytesMax"/> of memory, and those of
/// other nodes twice that, because both sides of a partition may have filled their tables.
/// </summary>
internal sealed class RoomTable(long bytesMax)
{
    // The objects and table slots of one room, here and in the copy for readers.
    private const int RowBytes = 200;

    private readonly LookupTable<string, MonotonicTime> _changedAt = new();

    public ReplicatedTable<string, RoomValue> Rows { get; } = new(RoomValue.Merge);

    /// <summary>The estimated memory of all rooms.</summary>
    public long Bytes { get; private set; }

    /// <summary>The latest stamp of a removed row. Peers may still have that tombstone, so a new room needs a later one.</summary>
    public long ForgottenAt { get; private set; }

    public RoomValue this[string room] => Rows.Find(room)?.Value ?? RoomValue.None;

    /// <summary>How long ago the room's value changed on this node. The room must exist.</summary>
    public TimeSpan AgeOf(string room, MonotonicTime now) => now - _changedAt.GetOrAddRef(room);

    /// <param name="source">The process id of the peer that sent the value; 0 if it is from this node.</param>
    /// <returns>False if there is no room for it.</returns>
    public bool TryMerge(string room, RoomValue value, ulong source, IPartContext context)
    {
        var before = Rows.Find(room)?.Value;
        var growth = SizeOf(room, RoomValue.Merge(before ?? RoomValue.None, value)) - (before is null ? 0 : SizeOf(room, before));

        // Open rooms get the second half too, so that a flood of new rooms does not stop the games that are running.
        var limit = source == 0 && before is not { HasEnded: false } ? bytesMax : 2 * bytesMax;
        if (growth > 0 && Bytes + growth > limit)
            return false;

        if (Rows.Merge(room, value, source))
        {
            Bytes += growth;
            _changedAt[room] = context.Now;
            context.Execute(new RoomPublished(room, this[room]));
        }

        return true;
    }

    /// <summary>Removes rooms on this node only.</summary>
    public void RemoveAll(Func<string, RoomValue, bool> match, IPartContext context)
    {
        var count = Rows.Count;
        Rows.RemoveAll(row =>
        {
            if (!match(row.Key, row.Value))
                return false;

            Bytes -= SizeOf(row.Key, row.Value);
            ForgottenAt = Math.Max(ForgottenAt, row.Value.ActiveAt);
            _changedAt.Remove(row.Key);
            context.Execute(new RoomPublished(row.Key, RoomValue.None));
            return true;
        });
        if (Rows.Count == count)
            return;

        Rows.TrimExcess();
        _changedAt.TrimExcess();
    }

    private static long SizeOf(string room, RoomValue value) => RowBytes + (sizeof(char) * room.Length) + value.EncodedBytes;
}

/// <summary>
/// The effect that shows a room's new value to this node's readers. It is <see cref="RoomValue.None"/> for a removed row.
/// </summary>
internal sealed record RoomPublished(string Room, RoomValue Value);
