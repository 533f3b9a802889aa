using System.Globalization;

namespace PresenceTracker.Tests.Data;

/// <summary>One line of the chat room trace.</summary>
/// <param name="Day">The day of the year, starting at 0.</param>
/// <param name="Left">The user who left, if any. They may not have been present.</param>
/// <param name="Joined">The user who joined, if any. They may already have been present.</param>
internal sealed record RoomEvent(int Day, string Room, string? Left, string? Joined)
{
    private const int MinutesPerDay = 24 * 60;

    public static RoomEvent Parse(string[] fields)
    {
        var day = int.Parse(fields[0], CultureInfo.InvariantCulture) / MinutesPerDay;
        return fields[2] switch
        {
            "join" => new RoomEvent(day, fields[1], Left: null, Joined: fields[3]),
            "leave" => new RoomEvent(day, fields[1], Left: fields[3], Joined: null),
            "rename" => new RoomEvent(day, fields[1], Left: fields[3], Joined: fields[4]),
            var other => throw new InvalidDataException($"Unknown action '{other}'."),
        };
    }
}
