namespace PresenceTracker;

/// <summary>The options that all rooms of <c>AddPresenceRooms</c> have, with or without a state.</summary>
public abstract class HubRoomOptions
{
    private protected HubRoomOptions() { }

    /// <summary>
    /// The text before a room's name in the name of its topic, which keeps a name that a client types from reaching another topic. It must
    /// not be empty, and must not overlap with the prefix of another hub's rooms. Default: <c>room:</c>.
    /// </summary>
    public string TopicPrefix { get; set; } = "room:";

    /// <summary>
    /// Whether each connection is a member of its own, which leaves as soon as the connection ends. Default: false, so all connections of a
    /// user are one member, which stays through a page reload. An anonymous connection is always a member of its own.
    /// </summary>
    public bool MemberPerConnection { get; set; }

    /// <summary>
    /// How long a member keeps its place and seat after its last connection has ended, from zero to one day. It does not apply to a member
    /// that is a connection, unless that can resume. Default: null, for the tracker's leave grace of 3 seconds.
    /// </summary>
    public TimeSpan? LeaveGrace { get; set; }

    /// <summary>
    /// Called for a connection that has lost a room without leaving it: its member was removed, the room was closed, or its access was
    /// revoked. It is the connection's last callback for that room. A ban or a kick closes the connection with its reason instead.
    /// </summary>
    public Func<HubRecipient, RoomRemoval, Task>? OnRemoved { get; set; }
}
