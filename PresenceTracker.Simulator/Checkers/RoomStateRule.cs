namespace PresenceTracker.Simulator.Checkers;

/// <summary>What the state of a room that has always had a member must be, once the faults have ended.</summary>
internal static class RoomStateRule
{
    /// <param name="changes">All calls for the room.</param>
    /// <returns>Null if the value is allowed.</returns>
    public static string? FindViolation(IReadOnlyList<RoomChange> changes, RoomValue value)
    {
        foreach (var field in RoomChange.FieldNames)
        {
            var number = RoomChange.NumberIn(value, field);
            var returned = changes.Where(change => change.HasReturned && (change.Field == field || change.Field is null)).ToList();
            if (number > 0 && returned.Find(change => RoomChange.NumberIn(change.Seen, field) == number) is { } later)
                return $"{field} is {number}, although a call on {later.Node} has seen and replaced that";

            // A write can only be lost to another write of its field, or to a close that it has not seen.
            if (number == 0 && returned.Find(change => change.Field == field && change.Seen.ClosedAt == value.ClosedAt) is { } lost)
                return $"{field} is not set, although {lost.Node} has set it to {lost.Number}";
        }

        return null;
    }
}
