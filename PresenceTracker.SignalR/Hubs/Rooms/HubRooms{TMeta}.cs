using System.Text;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Removals;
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
public class HubRooms<TMeta>
{
    internal HubRooms(HubPresence presence, RoomRegistry<TMeta> rooms) => (Hub, Rooms) = (presence, rooms);

    internal RoomRegistry<TMeta> Rooms { get; }

    private protected HubPresence Hub { get; }

    /// <summary>In the instance that an <c>OnEmpty</c> callback gets, the topic of that room.</summary>
    private protected string? EmptyTopic { get; init; }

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
        CallAsync(connection, room, client => client.EnterAsync(room, meta, isUnlisted: false, guestId: null));

    /// <summary>
    /// Like <see cref="EnterAsync(HubCallerContext, string, TMeta)"/>, but a guest is the member with this ID instead of a connection. Like
    /// a user, it then keeps its place and seat through a reload or a reconnect.
    /// </summary>
    /// <param name="guestId">
    /// The <see cref="RoomMember{TMeta}.Id"/> of a caller without a user ID, of at most 241 bytes in UTF-8. A signed-in caller keeps its
    /// user ID. Any guest that passes this ID is that member, so derive it from a secret, for example with a hash.
    /// </param>
    /// <exception cref="HubException">
    /// The name or the ID is blank or too long, the meta is invalid or too large, or the caller may not enter.
    /// </exception>
    public Task EnterAsync(HubCallerContext connection, string room, TMeta meta, string guestId) =>
        CallAsync(connection, room, client => client.EnterAsync(room, meta, isUnlisted: false, guestId ?? ""));

    /// <summary>
    /// Like <c>EnterAsync</c>, for a viewer: the caller gets the room's callbacks and group messages, but is in no list or count. The
    /// admission rule does not run, and <see cref="Find(HubCallerContext)"/> does not return it. To make the viewer a member, call
    /// <c>EnterAsync</c>.
    /// </summary>
    /// <inheritdoc cref="EnterAsync(HubCallerContext, string, TMeta)" path="/exception"/>
    public Task EnterUnlistedAsync(HubCallerContext connection, string room, TMeta meta) =>
        CallAsync(connection, room, client => client.EnterAsync(room, meta, isUnlisted: true, guestId: null));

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
    /// A user stays a member while another of their connections is open and in the room. One that is only in its leave grace ends too.
    /// </summary>
    public Task LeaveAsync(HubCallerContext connection, string room) => CallAsync(connection, room, client => client.LeaveAsync(room));

    /// <summary>
    /// Returns the caller as a member of the room that it has entered last, among those that it is still in. The meta includes the caller's
    /// latest update, even if that is not published yet. An invisible caller is found too, but an unlisted viewer is not.
    /// </summary>
    /// <returns>Null if the caller is in no room.</returns>
    public RoomMember<TMeta>? Find(HubCallerContext connection) => ClientOf(connection).FindLatest();

    /// <summary>Like <see cref="Find(HubCallerContext)"/>, for one room.</summary>
    /// <returns>Null if the caller is not in that room.</returns>
    public RoomMember<TMeta>? Find(HubCallerContext connection, string room) => ClientOf(connection).Find(room);

    /// <summary>
    /// Returns the room's members for your server's code, in the order of joining, without invisible ones. It has all updates that were
    /// made on this server. It checks no access and hides no blocked user, so call <see cref="ListAsync"/> for a list that goes to a
    /// client. A room that does not exist is empty. In a state function of that room, it has the updates of all servers.
    /// </summary>
    public IReadOnlyList<RoomMember<TMeta>> List(string room) => Rooms.List(room);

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
        Hub.CallAsync(connection, (Rooms.TopicOf(room), null), () => ForPlayerAsync(room, () => ClientOf(connection).ListAsync(room)));

    /// <summary>
    /// Returns the rooms that have a member or a state, ordered by name. It waits only while the node starts. It checks no access and hides
    /// no blocked user.
    /// </summary>
    public async Task<IReadOnlyList<RoomInfo>> ListRoomsAsync(CancellationToken cancellationToken = default) =>
        DirectoryEntry.ToInfos(await ReadDirectoryAsync(cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Runs the <c>OnRoomsChanged</c> callback for the caller now, and whenever the list of rooms has changed, until the connection ends or
    /// you call <see cref="UnwatchRoomsAsync"/>. The list has all rooms, so check in your hub method whether the caller may see it.
    /// </summary>
    /// <exception cref="InvalidOperationException">The callback is not set.</exception>
    public Task WatchRoomsAsync(HubCallerContext connection) => WatchRoomsAsync(connection, prefix: "", limit: int.MaxValue);

    /// <summary>
    /// Like <see cref="WatchRoomsAsync(HubCallerContext)"/>, for a part of the list. The callback runs only when that part has changed. A
    /// connection watches one part at a time, so this call replaces its earlier one.
    /// </summary>
    /// <param name="prefix">The beginning of the rooms' names, compared ordinally. Empty for all rooms.</param>
    /// <param name="limit">How many of those rooms the callback gets at most, in the order of their names. At least 1.</param>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="limit"/> is less than 1.</exception>
    /// <exception cref="InvalidOperationException">The callback is not set.</exception>
    public Task WatchRoomsAsync(HubCallerContext connection, string prefix, int limit)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        return CallAsync(connection, room: "", client => client.WatchRoomsAsync(prefix, limit));
    }

    /// <summary>Ends the caller's <c>OnRoomsChanged</c> callbacks. Does nothing if it does not watch the list of rooms.</summary>
    public Task UnwatchRoomsAsync(HubCallerContext connection) => CallAsync(connection, room: "", client => client.UnwatchRoomsAsync());

    /// <summary>
    /// Removes a member or a viewer from a room, on any server. Its connections stay open, get <see cref="HubRoomOptions.OnRemoved"/>, and
    /// can enter again.
    /// </summary>
    /// <param name="memberId">The member's <see cref="RoomMember{TMeta}.Id"/>. A user ID removes all connections of that user.</param>
    /// <param name="reason">For the removed clients. At most 256 bytes in UTF-8.</param>
    /// <returns>False if no such member was found.</returns>
    /// <exception cref="HubException">The name, the ID or the reason is invalid.</exception>
    public Task<bool> RemoveAsync(string room, string memberId, string reason = "", CancellationToken cancellationToken = default) =>
        RunAsync(room, async topic =>
        {
            Rooms.Tracker.Settings.CheckKey(memberId);
            List<RemovalFilter> filters = [new(topic, memberId, Owner: null), new(topic, Key: null, Owner.Connection(memberId).Id)];
            var guestKey = MemberEntry.GuestKeyPrefix + memberId;
            if (Encoding.UTF8.GetByteCount(guestKey) <= Rooms.Tracker.Settings.KeyBytesMax)
                filters.Add(new(topic, guestKey, Owner: null));
            var removals = filters.Select(filter =>
                Rooms.Tracker.RemoveMatchingAsync(filter, reason, disconnect: false, cancellationToken)
            );
            return (await Task.WhenAll(removals).ConfigureAwait(false)).Any(removal => removal.Count > 0);
        });

    /// <summary>
    /// Bans a user from a room, as <see cref="Tracker.BanAsync"/> does from a topic. Their connections in that room are closed.
    /// </summary>
    /// <param name="key">The member's <see cref="RoomMember{TMeta}.Key"/>. A guest without a named ID has a new key after a reload.</param>
    /// <exception cref="HubException">The name, the key, the time or the reason is invalid.</exception>
    public Task BanAsync(string room, string key, TimeSpan time, string reason = "", CancellationToken cancellationToken = default) =>
        RunAsync(room, topic => Rooms.Tracker.BanAsync(key, time, reason, topic, cancellationToken));

    /// <summary>
    /// Discards a room's state, and removes all members and viewers, as <see cref="RemoveAsync"/> does. A later <c>CreateAsync</c> or
    /// <c>UpdateStateAsync</c> opens a new room of that name. An update or a close that began before this one does not affect that room.
    /// </summary>
    /// <param name="reason">For the removed clients. At most 256 bytes in UTF-8.</param>
    /// <exception cref="HubException">The name or the reason is invalid.</exception>
    public Task CloseAsync(string room, string reason = "", CancellationToken cancellationToken = default) =>
        RunAsync(room, topic => new RoomClose<TMeta>(Rooms, topic, onlyIfEmpty: topic == EmptyTopic).RunAsync(reason, cancellationToken));

    private protected async Task<DirectoryEntry[]> ReadDirectoryAsync(CancellationToken token)
    {
        await Rooms.Tracker.Ready.WaitAsync(token).ConfigureAwait(false);
        return Rooms.Directory.List();
    }

    /// <summary>
    /// Runs a call that needs no connection, and throws its rejection as a <see cref="HubException"/> for a hub's client.
    /// </summary>
    /// <param name="call">Gets the room's topic.</param>
    private protected async Task<T> RunAsync<T>(string room, Func<string, Task<T>> call)
    {
        try
        {
            Rooms.CheckName(room);
            return await ForPlayerAsync(room, () => call(Rooms.TopicOf(room))).ConfigureAwait(false);
        }
        catch (PresenceException rejected) when (rejected is not TrackerStoppedException)
        {
            throw Refusal.Of(rejected).ToHubException();
        }
    }

    private Task<bool> CallAsync(HubCallerContext connection, string room, Func<RoomClient<TMeta>, Task> call) =>
        Hub.CallAsync(connection, (Rooms.TopicOf(room), null), () => ForPlayerAsync(room, async () =>
            {
                await call(ClientOf(connection)).ConfigureAwait(false);
                return true;
            }));

    private async Task<T> ForPlayerAsync<T>(string room, Func<Task<T>> call)
    {
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (PresenceException rejected) when (RoomErrors.ForPlayer(rejected, room, Rooms.Log) is { } reworded)
        {
            throw reworded;
        }
    }

    private RoomClient<TMeta> ClientOf(HubCallerContext connection)
    {
        var client = Hub.Connections.OfAnyProtocol(connection);
        return client.HubType == Rooms.Hub
            ? new(client, Rooms)
            : throw new InvalidOperationException(
                $"The rooms with the meta type {typeof(TMeta).Name} belong to the hub {Rooms.Hub.Name}, but this connection belongs to "
                    + $"{client.HubType.Name}. Call AddPresenceRooms for that hub, with a meta type of its own."
            );
    }
}
