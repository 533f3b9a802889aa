using Microsoft.AspNetCore.SignalR;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Protocol.Rooms.Decisions;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Rooms;

namespace PresenceTracker;

/// <summary>
/// The rooms of a hub, with their members and a state for each, on all servers. Register it with
/// <c>AddPresenceRooms&lt;THub, TMeta, TState&gt;()</c>. Thread-safe.
/// </summary>
/// <remarks>
/// Creating, updating, admitting and closing have one order for each room, across all servers. When such a call returns, every server that
/// responds has its result. A server that falls silent delays them by about a second, once. Each side of a partition has its own order.
/// </remarks>
/// <typeparam name="TMeta">What a room stores for each member.</typeparam>
/// <typeparam name="TState">
/// What a room stores about itself: a class or record whose JSON has at most 32 KiB. A property that was never set has the value that it
/// gets from an empty JSON object.
/// </typeparam>
public sealed class HubRooms<TMeta, TState> : HubRooms<TMeta>
    where TState : class
{
    internal HubRooms(HubPresence presence, RoomRegistry<TMeta> rooms, RoomStateSerializer<TState> states)
        : base(presence, rooms) => States = states;

    internal RoomStateSerializer<TState> States { get; }

    /// <summary>
    /// Returns a room's state from this server's memory. It waits only while the node starts. The object is shared, so do not change it.
    /// </summary>
    /// <returns>Null if the room is not open.</returns>
    public async Task<TState?> FindStateAsync(string room, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(room);
        await Rooms.Tracker.Ready.WaitAsync(cancellationToken).ConfigureAwait(false);
        var value = Rooms.ValueOf(Rooms.TopicOf(room));
        return value.IsOpen ? States.Read(room, value) : null;
    }

    /// <summary>Opens a room with this state, unless it is open. Of several callers on any servers, one succeeds.</summary>
    /// <returns>False if the room is open. It is then unchanged.</returns>
    /// <exception cref="HubException">The name or the state is invalid or too large, or too many rooms have a state.</exception>
    /// <exception cref="TimeoutException">The call has waited for other changes of the room for 30 seconds.</exception>
    public Task<bool> CreateAsync(string room, TState state, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(state);
        return RunAsync(room, async topic =>
        {
            var json = States.Serialize(state);
            var isCreated = false;
            await Rooms.DecideAsync(topic, Decide, cancellationToken).ConfigureAwait(false);
            return isCreated;

            RoomDecision Decide(RoomTurn turn)
            {
                isCreated = !turn.Value.IsOpen;
                return isCreated ? new RoomDecision.Write(json) : new RoomDecision.Keep();
            }
        });
    }

    /// <summary>Changes the state of a room that is open. It never opens a room, so a timer or a late call cannot bring one back.</summary>
    /// <param name="update">
    /// Gets the room with a copy of its state, and returns the new state. If it throws, nothing changes. It can run more than once, and
    /// only its last run counts, so it must have no side effects. Act on the result of the call instead.
    /// </param>
    /// <returns>Null if the room is not open, or was closed after the call began.</returns>
    /// <exception cref="HubException">The name or the state is invalid or too large, or too many rooms have a state.</exception>
    /// <exception cref="TimeoutException">
    /// The function has run for 5 seconds, or the call has waited for other changes of the room for 30 seconds.
    /// </exception>
    public Task<RoomStateChange<TState>?> TryUpdateStateAsync(
        string room,
        Func<RoomSnapshot<TMeta, TState>, TState> update,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(update);
        return RunAsync(room, async _ =>
        {
            var change = await UpdateAsync(room, opens: false, Update, cancellationToken).ConfigureAwait(false);
            return change is var (before, after) ? new RoomStateChange<TState>(States.Read(room, before), after) : null;
        });

        TState Update(RoomTurn turn, TState state) => update(new(room, state, () => Rooms.MembersOf(room, turn.ReadMembers())));
    }

    /// <summary>Changes a room's state, and opens the room if it is not open. The room needs no members.</summary>
    /// <param name="update">
    /// Gets a copy of the state, and returns the new one. If it throws, nothing changes. It can run more than once, and only its last run
    /// counts, so it must have no side effects.
    /// </param>
    /// <returns>The function's result.</returns>
    /// <exception cref="HubException">
    /// The name or the state is invalid or too large, too many rooms have a state, or the room was closed before this server knew of it.
    /// </exception>
    /// <exception cref="TimeoutException">
    /// The function has run for 5 seconds, or the call has waited for other changes of the room for 30 seconds.
    /// </exception>
    public Task<TState> UpdateStateAsync(string room, Func<TState, TState> update, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        return RunAsync(room, async _ =>
        {
            var change = await UpdateAsync(room, opens: true, (_, state) => update(state), cancellationToken).ConfigureAwait(false);
            return change?.After ?? throw RoomErrors.Closed.ToException();
        });
    }

    /// <inheritdoc cref="HubRooms{TMeta}.ListRoomsAsync"/>
    public new async Task<IReadOnlyList<RoomInfo<TState>>> ListRoomsAsync(CancellationToken cancellationToken = default) =>
        DirectoryEntry.ToInfos(await ReadDirectoryAsync(cancellationToken).ConfigureAwait(false), States, Rooms.Log);

    internal HubRooms<TMeta, TState> ForEmptyRoom(string topic) => new(Hub, Rooms, States) { EmptyTopic = topic };

    /// <returns>Null if the function has not run, because the room is not open or has been closed.</returns>
    private async Task<(RoomValue Before, TState After)?> UpdateAsync(
        string room,
        bool opens,
        Func<RoomTurn, TState, TState> update,
        CancellationToken token
    )
    {
        var topic = Rooms.TopicOf(room);
        var generation = await Rooms.GetGenerationAsync(topic, token).ConfigureAwait(false);
        (RoomValue, TState)? change = null;
        var applied = await Rooms.DecideAsync(topic, Decide, token, generation, mayIgnoreMembers: true).ConfigureAwait(false);
        return applied is null ? null : change;

        RoomDecision Decide(RoomTurn turn)
        {
            change = null;
            if (!opens && !turn.Value.IsOpen)
                return new RoomDecision.Keep();

            var (state, json) = States.Update(room, turn.Value, copy => update(turn, copy));
            change = (turn.Value, state);
            if (turn.Value.State?.Utf8.Span.SequenceEqual(json.Utf8.Span) != true)
                return new RoomDecision.Write(json);

            Rooms.Tracker.RoomStates.Visit(topic);
            return new RoomDecision.Keep();
        }
    }
}
