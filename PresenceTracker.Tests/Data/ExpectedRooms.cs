namespace PresenceTracker.Tests.Data;

/// <summary>The users that each room should have after a sequence of recorded joins and leaves.</summary>
internal sealed class ExpectedRooms
{
    private readonly Dictionary<string, SortedSet<string>> _users = new(StringComparer.Ordinal);

    public static ExpectedRooms Of(IEnumerable<RoomEvent> events)
    {
        var rooms = new ExpectedRooms();
        foreach (var e in events)
        {
            rooms.Apply(e);
        }

        return rooms;
    }

    /// <summary>Returns the room's users in ordinal order.</summary>
    public IEnumerable<string> UsersOf(string room) => Of(room);

    public void Apply(RoomEvent e)
    {
        var users = Of(e.Room);
        if (e.Left is not null)
        {
            users.Remove(e.Left);
        }

        if (e.Joined is not null)
        {
            users.Add(e.Joined);
        }
    }

    private SortedSet<string> Of(string room)
    {
        if (!_users.TryGetValue(room, out var users))
        {
            _users[room] = users = new SortedSet<string>(StringComparer.Ordinal);
        }

        return users;
    }
}
