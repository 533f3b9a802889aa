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
    private readonly HubPresence _presence;

    internal HubRooms(HubPresence presence, RoomRegistry<TMeta> rooms) => (_presence, Rooms) = (presence, rooms);

    private protected RoomRegistry<TMeta> Rooms { get; }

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
        CallAsync(connection, room, client => client.EnterAsync(room, meta, isUnlisted: false));

    /// <summary>
    /// Like <see cref="EnterAsync"/>, for a viewer: the caller gets the room's callbacks and group messages, but is in no list or count.
    /// The admission rule does not run, and <see cref="Find(HubCallerContext)"/> does not return it. To make the viewer a member, call
    /// <see cref="EnterAsync"/>.
    /// </summary>
    /// <inheritdoc cref="EnterAsync" path="/exception"/>
    public Task EnterUnlistedAsync(HubCallerContext connection, string room, TMeta meta) =>
        CallAsync(connection, room, client => client.EnterAsync(room, meta, isUnlisted: true));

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
    /// client. A room that does not exist is empty.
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
        _presence.CallAsync(connection, (Rooms.TopicOf(room), null), () =>
            ForPlayerAsync(room, () => ClientOf(connection).ListAsync(room))
        );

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
    public Task WatchRoomsAsync(HubCallerContext connection) => CallAsync(connection, room: "", client => client.WatchRoomsAsync());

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
            RemovalFilter[] filters = [new(topic, memberId, Owner: null), new(topic, Key: null, Owner.Connection(memberId).Id)];
            var removals = filters.Select(filter =>
                Rooms.Tracker.RemoveMatchingAsync(filter, reason, disconnect: false, cancellationToken)
            );
            return (await Task.WhenAll(removals).ConfigureAwait(false)).Any(removal => removal.Count > 0);
        });

    /// <summary>
    /// Bans a user from a room, as <see cref="Tracker.BanAsync"/> does from a topic. Their connections in that room are closed.
    /// </summary>
    /// <param name="key">The member's <see cref="RoomMember{TMeta}.Key"/>. A guest has a new key after a page reload.</param>
    /// <exception cref="HubException">The name, the key, the time or the reason is invalid.</exception>
    public Task BanAsync(string room, string key, TimeSpan time, string reason = "", CancellationToken cancellationToken = default) =>
        RunAsync(room, topic => Rooms.Tracker.BanAsync(key, time, reason, topic, cancellationToken));

    /// <summary>
    /// Removes all members and viewers from a room, as <see cref="RemoveAsync"/> does, and discards its state. The next entry or update
    /// opens the room afresh. One that arrives before the state is discarded waits for that, for 3 seconds at most.
    /// </summary>
    /// <param name="reason">For the removed clients. At most 256 bytes in UTF-8.</param>
    /// <exception cref="HubException">The name or the reason is invalid.</exception>
    public Task CloseAsync(string room, string reason = "", CancellationToken cancellationToken = default) => RunAsync(room, async topic =>
        {
            // The members go first, so that no callback shows them an empty state. The token cannot stop the second step.
            cancellationToken.ThrowIfCancellationRequested();
            var removal = await Rooms
                .Tracker.RemoveMatchingAsync(new(topic, Key: null, Owner: null), reason, disconnect: false, CancellationToken.None)
                .ConfigureAwait(false);
            if (Rooms.Kind.IdleTimeout is { } idleTimeout)
                await Rooms.Tracker.RoomStates.CloseAsync(topic, idleTimeout, CancellationToken.None).ConfigureAwait(false);
            return removal;
        });

    private protected async Task<DirectoryEntry[]> ReadDirectoryAsync(CancellationToken token)
    {
        await Rooms.Tracker.Ready.WaitAsync(token).ConfigureAwait(false);
        return Rooms.Directory.List(HiddenKeys.None);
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
        _presence.CallAsync(connection, (Rooms.TopicOf(room), null), () => ForPlayerAsync(room, async () =>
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
        var client = _presence.Connections.OfAnyProtocol(connection);
        return client.HubType == Rooms.Hub
            ? new(client, Rooms)
            : throw new InvalidOperationException(
                $"The rooms with the meta type {typeof(TMeta).Name} belong to the hub {Rooms.Hub.Name}, but this connection belongs to "
                    + $"{client.HubType.Name}. Call AddPresenceRooms for that hub, with a meta type of its own."
            );
    }
}
