namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// Which of its own callbacks a room still owes, and which node runs one. Nodes change this in a room's decisions, so one node at a time
/// runs a callback, and another repeats it only if that node fails first.
/// </summary>
/// <param name="DoneDueAt">The deadline whose callback has ended last, in UTC ticks.</param>
/// <param name="Runner">The process id of the node that runs a callback, or 0.</param>
internal readonly record struct RoomDuties(RoomOccupancy Occupancy, long DoneDueAt, ulong Runner)
{
    /// <summary>Returns what a node must do next; null if there is nothing.</summary>
    /// <param name="passedDueAt">The deadline that the state names, if it has passed.</param>
    /// <param name="isBusy">Whether <see cref="Runner"/> is running a callback, and has not failed.</param>
    /// <param name="hasMembers">Null if the application has no callback for an empty room.</param>
    public RoomDuty? FindNext(long? passedDueAt, bool? hasMembers, bool isBusy)
    {
        if (hasMembers == true && Occupancy != RoomOccupancy.Occupied)
            return new RoomDuty.NoteMembers();
        if (isBusy)
            return null;
        if (passedDueAt is { } dueAt && dueAt != DoneDueAt)
            return new RoomDuty.Due(dueAt);

        var owesEmpty = hasMembers == false && Occupancy != RoomOccupancy.Empty;
        return owesEmpty ? new RoomDuty.Empty() : null;
    }

    public RoomDuties Begin(RoomDuty duty, ulong runner) =>
        duty switch
        {
            RoomDuty.NoteMembers => this with { Occupancy = RoomOccupancy.Occupied },
            RoomDuty.Due => this with { Runner = runner },
            RoomDuty.Empty => this with { Runner = runner, Occupancy = RoomOccupancy.Emptying },
        };

    /// <summary>Changes nothing if the room was closed meanwhile, or another node has taken over.</summary>
    /// <param name="duty">Null if the callback has not succeeded, and may be due again.</param>
    public RoomDuties End(RoomDuty? duty, ulong runner)
    {
        if (Runner != runner)
            return this;

        // A member who has come and gone during the callback is owed another one.
        var isEmptied = duty is RoomDuty.Empty && Occupancy == RoomOccupancy.Emptying;
        var doneDueAt = duty is RoomDuty.Due(var dueAt) ? dueAt : DoneDueAt;
        return new(isEmptied ? RoomOccupancy.Empty : Occupancy, doneDueAt, Runner: 0);
    }
}

/// <summary>The values are part of the wire format.</summary>
internal enum RoomOccupancy
{
    /// <summary>The room has had no member since its last callback for being empty.</summary>
    Empty = 0,
    Occupied = 1,

    /// <summary>The callback for the empty room has begun.</summary>
    Emptying = 2,
}

internal closed record RoomDuty
{
    /// <summary>Record that the room has members. It runs no callback.</summary>
    public sealed record NoteMembers : RoomDuty;

    public sealed record Due(long DueAt) : RoomDuty;

    public sealed record Empty : RoomDuty;
}
