using PresenceTracker.SignalR.Hubs.Rooms;

namespace PresenceTracker;

/// <summary>Options for <c>AddPresenceRooms&lt;THub, TMeta&gt;()</c>: who may enter, and the events that members receive.</summary>
/// <typeparam name="TMeta">What a room stores for each member.</typeparam>
public sealed class HubRoomOptions<TMeta> : HubRoomOptions
{
    /// <summary>Called for a connection when it enters a room, and then whenever the room has changed, until it leaves.</summary>
    /// <remarks>
    /// <para>It runs once for each connection in the room, on that connection's server, so send only to the client that you are given. If
    /// it throws, the exception is logged and the client misses those changes. If it hangs for 30 seconds, its client is disconnected, and
    /// can reconnect.</para>
    /// <para>The calls for one connection and room run one at a time and in order, until the connection enters that room again. The new
    /// first call does not wait for a running call, and replaces the changes that were not reported yet.</para>
    /// <para>A slow callback or client delays no other client. Its next call has the room as it is then, with the net change.</para>
    /// </remarks>
    public Func<HubRecipient, HubRoom<TMeta>, Task>? OnChanged { get; set; }

    /// <summary>
    /// Decides whether a newcomer with this meta may enter. The room's <c>Members</c> are those who were admitted before, on any server.
    /// Default: null, which admits everyone without contacting other servers.
    /// </summary>
    /// <remarks>
    /// The rule runs in one order with the room's other decisions, on all servers, so keep it quick. If it throws or takes 5 seconds, the
    /// entry fails. It does not run for an unlisted viewer or an update. A listed member who enters again keeps the seat, but gets a new
    /// meta only if the rule allows it. The rule can run several times for one entry. In a network partition, each side decides alone.
    /// </remarks>
    public Func<HubRoom<TMeta>, TMeta, PresenceAccess>? Admit { get; set; }

    /// <summary>
    /// Called for a connection after <c>WatchRoomsAsync</c>, and then whenever the list of rooms has changed, at
    /// most about once per second.
    /// </summary>
    public Func<HubRecipient, IReadOnlyList<RoomInfo>, Task>? OnRoomsChanged { get; set; }

    internal RoomKind<TMeta> ToKind() =>
        new(this, static view => new(view))
        {
            OnChanged = OnChanged,
            Admit = Admit,
            OnRoomsChanged = OnRoomsChanged is { } callback ? (client, rooms) => callback(client, DirectoryEntry.ToInfos(rooms)) : null,
        };
}
