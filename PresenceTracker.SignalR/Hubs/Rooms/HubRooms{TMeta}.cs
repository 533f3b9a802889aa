using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Rooms;

namespace PresenceTracker;

/// <summary>
/// The rooms of a hub, with their members on all servers. Register it with <c>AddPresenceRooms&lt;THub, TMeta&gt;()</c>, and pass the hub's
/// <see cref="Hub.Context"/> to its methods. A connection leaves its rooms when it ends. Thread-safe.
/// </summary>
/// <remarks>
/// Room names are case-sensitive. A rejected call throws <see cref="HubException"/> with the reason, and changes nothing. A connection of
/// another hub causes an <see cref="InvalidOperationException"/>.
/// </remarks>
/// <typeparam name="TMeta">What the room stores for each member, such as a name. It must serialize to a JSON object, and back.</typeparam>
public sealed class HubRooms<TMeta>
{
    private readonly HubPresence _presence;
    private readonly RoomDirectory<TMeta> _rooms;

    internal HubRooms(HubPresence presence, RoomDirectory<TMeta> rooms) => (_presence, _rooms) = (presence, rooms);

    /// <summary>
    /// Adds the caller to the room, and to the SignalR group of the same name. A connection can be in several rooms. If it is in this one
    /// already, its meta is replaced, and it gets a first call of the callback again.
    /// </summary>
    /// <remarks>
    /// <para>Bans, the authorizer and the limits apply as they do to a join of the room's topic. The key is the caller's user ID, or the
    /// connection ID of an anonymous caller.</para>
    /// <para>If your hub has other groups, such as <c>admins</c>, do not let a client enter a room of that name, because it would receive
    /// the group's messages. Check the name, or put a prefix of your own before it.</para>
    /// </remarks>
    /// <returns>Completes when this server lists the caller, and the first call of the callback has sent its messages.</returns>
    /// <exception cref="HubException">
    /// The name is blank, too long or reserved, the meta is invalid or too large, or the caller may not enter.
    /// </exception>
    public Task EnterAsync(HubCallerContext connection, string room, TMeta meta) =>
        CallAsync(connection, room, client => client.EnterAsync(room, meta));

    /// <summary>
    /// Replaces the caller's meta. Of several updates within <see cref="PresenceHubOptions.UpdateInterval"/>, the first is published at
    /// once and the last at the end of the interval. An equal meta changes nothing.
    /// </summary>
    /// <remarks>The authorizer checks every update, however fast they come. Only publishing is throttled.</remarks>
    /// <exception cref="HubException">The caller is not in the room, or the meta is invalid, too large or not allowed.</exception>
    public Task UpdateAsync(HubCallerContext connection, string room, TMeta meta) =>
        CallAsync(connection, room, client => client.UpdateAsync(room, meta));

    /// <summary>
    /// Removes the caller from the room and its group at once, and ends its callbacks for the room. Does nothing if it is not in the room.
    /// A user stays a member while another of their connections is in the room.
    /// </summary>
    public Task LeaveAsync(HubCallerContext connection, string room) => CallAsync(connection, room, client => client.LeaveAsync(room));

    /// <summary>
    /// Returns the caller as a member of the room that it has entered last, among those that it is still in. The meta includes the caller's
    /// latest update, even if that is not published yet. An invisible caller is found too.
    /// </summary>
    /// <returns>Null if the caller is in no room.</returns>
    public RoomMember<TMeta>? Find(HubCallerContext connection) => ClientOf(connection).FindLatest();

    /// <summary>Like <see cref="Find(HubCallerContext)"/>, for one room.</summary>
    /// <returns>Null if the caller is not in that room.</returns>
    public RoomMember<TMeta>? Find(HubCallerContext connection, string room) => ClientOf(connection).Find(room);

    /// <summary>
    /// Returns the room's members for your server's code, in the order of joining, without invisible ones. It checks no access and hides no
    /// blocked user, so call <see cref="ListAsync"/> for a list that goes to a client. A room that does not exist is empty.
    /// </summary>
    public IReadOnlyList<RoomMember<TMeta>> List(string room) => _rooms.List(room);

    /// <summary>
    /// Returns the members that the caller may see, in the order of joining. A member of the room gets the list of its last completed
    /// callback. Any other caller must be allowed to list the room's topic.
    /// </summary>
    /// <remarks>
    /// The result is not ordered with the callback's messages, so a client that applies them to it can keep a member who has left, or add
    /// one twice. Send such a client its list from the callback, when <see cref="HubRoom{TMeta}.IsFirstCall"/> is true.
    /// </remarks>
    /// <exception cref="HubException">The name is blank, too long or reserved, or the caller may not list the room.</exception>
    public Task<IReadOnlyList<RoomMember<TMeta>>> ListAsync(HubCallerContext connection, string room) =>
        _presence.CallAsync(connection, (_rooms.TopicOf(room), null), () => ClientOf(connection).ListAsync(room));

    private Task CallAsync(HubCallerContext connection, string room, Func<RoomClient<TMeta>, Task> call) =>
        _presence.CallAsync(connection, (_rooms.TopicOf(room), null), () => call(ClientOf(connection)));

    private RoomClient<TMeta> ClientOf(HubCallerContext connection)
    {
        var client = _presence.Connections.OfAnyProtocol(connection);
        return client.HubType == _rooms.Hub
            ? new(client, _rooms)
            : throw new InvalidOperationException(
                $"The rooms with the meta type {typeof(TMeta).Name} belong to the hub {_rooms.Hub.Name}, but this connection belongs to "
                    + $"{client.HubType.Name}. Call AddPresenceRooms for that hub, with a meta type of its own."
            );
    }
}
