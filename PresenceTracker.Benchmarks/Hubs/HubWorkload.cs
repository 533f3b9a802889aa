namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>The load that one group of SignalR clients generates.</summary>
/// <param name="Users">The number of clients that connect before the changes start.</param>
/// <param name="RoomSize">The size of each room, where a change is a meta update. Null for an online list, where it is a login.</param>
internal sealed record HubWorkload(string Name, int Users, int? RoomSize, int ChangesPerSecond);
