namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>The load that one group of SignalR clients generates.</summary>
/// <param name="Users">The number of clients that connect before the changes start.</param>
/// <param name="RoomSize">The size of each room, where a change is a meta update. Null for an online list, where it is a login.</param>
internal sealed record HubWorkload(string Name, int Users, int? RoomSize, int ChangesPerSecond, Display Display = Display.FullList)
{
    /// <summary>Whether one member of each room makes all its changes. Those members alternate between the servers.</summary>
    public bool HasOneSenderPerRoom { get; init; }

    public string DescribeRooms() => $"{Users:n0} clients in rooms of {RoomSize}, with {ChangesPerSecond:n0} updates per second in total";
}

/// <summary>What each client displays of its room.</summary>
internal enum Display
{
    FullList,

    /// <summary>The full list, but every tenth client hides some members.</summary>
    ListWithHiddenKeys,

    FirstPage,

    /// <summary>One of several pages of a room that the server has filled. Half of the changes are joins and leaves.</summary>
    SpreadPages,

    /// <summary>A keys view of random members.</summary>
    Friends,

    /// <summary>The full list and the room's messages. A change is a message instead of a meta update.</summary>
    Messages,
}
