namespace PresenceTracker;

/// <summary>Options for <c>AddPresenceRooms&lt;THub, TMeta&gt;()</c>: what a member is, and the events that members receive.</summary>
/// <typeparam name="TMeta">What a room stores for each member.</typeparam>
public sealed class HubRoomOptions<TMeta>
{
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
    /// Called for a connection when it enters a room, and then for each batch of changes to the room's members, until it leaves.
    /// </summary>
    /// <remarks>
    /// <para>It runs once for each connection in the room, on that connection's server, so send only to the client that you are given. If
    /// it throws, the exception is logged and the client misses those changes. If it hangs for 30 seconds, its client is disconnected, and
    /// can reconnect.</para>
    /// <para>The calls for one connection and room run one at a time and in order, until the connection enters that room again. The new
    /// first call does not wait for a running call, and replaces the changes that were not reported yet.</para>
    /// <para>A slow client delays no other client. If it falls 1,024 batches of changes behind, it receives only
    /// the net change.</para>
    /// </remarks>
    public Func<HubRecipient, HubRoom<TMeta>, Task>? OnChanged { get; set; }
}
