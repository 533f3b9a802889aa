using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Protocol.Rooms.Decisions;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// Runs <c>OnDue</c> and <c>OnEmpty</c> for one room on this node. Every node with the hub watches every room. A node takes a callback in
/// one of the room's decisions, and marks it as done in another. See <see cref="RoomDuties"/>.
/// </summary>
internal sealed class RoomDutyRunner<TMeta, TState>(RoomScheduler<TMeta, TState> scheduler, string topic)
    where TState : class
{
    private const int AttemptsMax = 5;

    // The node that wrote the room last goes first, so that the others do not all claim the lock.
    private static readonly TimeSpan OthersWait = TimeSpan.FromMilliseconds(500);

    // A large cluster takes longer than this to mark a node down.
    private static readonly TimeSpan SuspicionMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CallbackTimeout = TimeSpan.FromSeconds(30);

    // The wall clock can jump while a timer runs.
    private static readonly TimeSpan SleepMax = TimeSpan.FromMinutes(1);

    private (ulong Process, long Since)? _suspect;

    private RoomRegistry<TMeta> Rooms => scheduler.Rooms;

    private TimeProvider SystemClock => Rooms.Tracker.SystemClock;

    private ulong Self => Rooms.Tracker.Node.StartedAs.Incarnation.ProcessId;

    private string Name => Rooms.NameOf(topic);

    /// <summary>Runs the callbacks that are due, unless another node does.</summary>
    /// <returns>When to look again if the room does not change, and on which clock; null if there is no need.</returns>
    public async Task<(TimeSpan Delay, TimeProvider Clock)?> StepAsync(CancellationToken stopping)
    {
        // One reading of each, so that a deadline is either due or ahead.
        var now = scheduler.Time.GetUtcNow();
        var value = Rooms.ValueOf(topic);
        var members = Rooms.Tracker.List(topic);
        if (FindNext(value, members, now, IsBusy(value.Duties.Runner)) is { } next)
        {
            // An entry notes its member itself.
            var mustWait = next is RoomDuty.NoteMembers || value.LastWriter != Self;
            if (mustWait && !await HasDutyAfterWaitAsync(stopping).ConfigureAwait(false))
                return (TimeSpan.Zero, SystemClock);
            if (await BeginAsync(stopping).ConfigureAwait(false) is var (duty, room))
                await RunAsync(duty, room, stopping).ConfigureAwait(false);
            return (OthersWait, SystemClock);
        }

        var waitsForRunner = FindNext(value, members, now, isBusy: false) is not null;
        if (waitsForRunner)
            return (OthersWait, SystemClock);
        if (DueAtOf(value) - now is not { Ticks: > 0 } remaining)
            return null;

        // Timers have whole milliseconds, and must not fire early.
        var milliseconds = Math.Ceiling(Math.Min(remaining.TotalMilliseconds, SleepMax.TotalMilliseconds));
        return (TimeSpan.FromMilliseconds(milliseconds), scheduler.Time);
    }

    private DateTimeOffset? DueAtOf(RoomValue value) =>
        value.IsOpen ? scheduler.Options.DueAt?.Invoke(scheduler.States.Read(Name, value)) : null;

    private async Task<bool> HasDutyAfterWaitAsync(CancellationToken stopping)
    {
        await Task.Delay(OthersWait, SystemClock, stopping).ConfigureAwait(false);
        return FindNext(Rooms.ValueOf(topic), Rooms.Tracker.List(topic)) is not null;
    }

    private RoomDuty? FindNext(RoomValue value, TopicView members) =>
        FindNext(value, members, scheduler.Time.GetUtcNow(), IsBusy(value.Duties.Runner));

    private RoomDuty? FindNext(RoomValue value, TopicView members, DateTimeOffset now, bool isBusy)
    {
        var dueAt = DueAtOf(value);
        var passedDueAt = dueAt <= now ? Math.Max(1, dueAt.Value.UtcTicks) : (long?)null;
        var hasMembers = scheduler.Options.OnEmpty is null ? (bool?)null : members.MetaCount > 0;
        return value.Duties.FindNext(passedDueAt, hasMembers, isBusy);
    }

    // This node is in no list of peers. It runs one callback of the room at a time, so it is not busy when it asks.
    private bool IsBusy(ulong runner)
    {
        var state = Rooms.Tracker.RoomStates.StateOfNode(runner);
        if (state != MemberState.Suspect)
        {
            _suspect = null;
            return state == MemberState.Up;
        }

        if (_suspect?.Process != runner)
            _suspect = (runner, SystemClock.GetTimestamp());
        return SystemClock.GetElapsedTime(_suspect.Value.Since) < SuspicionMax;
    }

    /// <returns>Null if the room's latest decisions leave nothing to do.</returns>
    private async Task<(RoomDuty Duty, RoomSnapshot<TMeta, TState> Room)?> BeginAsync(CancellationToken stopping)
    {
        stopping.ThrowIfCancellationRequested();
        (RoomDuty, RoomSnapshot<TMeta, TState>)? begun = null;
        await Rooms.DecideAsync(topic, Decide, CancellationToken.None).ConfigureAwait(false);
        return begun;

        RoomDecision Decide(RoomTurn turn)
        {
            begun = null;
            if (FindNext(turn.Value, turn.ReadMembers()) is not { } duty)
                return new RoomDecision.Keep();

            begun = (duty, new(Name, scheduler.States.Read(Name, turn.Value), () => Rooms.MembersOf(Name, turn.ReadMembers())));
            return new RoomDecision.SetDuties(turn.Value.Duties.Begin(duty, Self));
        }
    }

    private async Task RunAsync(RoomDuty duty, RoomSnapshot<TMeta, TState> room, CancellationToken stopping)
    {
        if (duty is RoomDuty.NoteMembers)
            return;

        var isDone = true;
        for (var attempt = 1; !await TryCallAsync(duty, room, attempt).ConfigureAwait(false) && attempt < AttemptsMax; attempt++)
        {
            // If this node stops meanwhile, another one repeats the callback.
            await Task.Delay(BackgroundTasks.BackoffAfter(attempt - 1), SystemClock, stopping).ConfigureAwait(false);
            var again = await BeginAsync(stopping).ConfigureAwait(false);
            if (again?.Duty != duty)
            {
                // It is obsolete, or another callback comes first.
                isDone = false;
                break;
            }

            room = again.Value.Room;
        }

        await Rooms.DecideAsync(topic, End, CancellationToken.None).ConfigureAwait(false);

        RoomDecision End(RoomTurn turn)
        {
            var ended = turn.Value.Duties.End(isDone ? duty : null, Self);
            return ended == turn.Value.Duties ? new RoomDecision.Keep() : new RoomDecision.SetDuties(ended);
        }
    }

    private async Task<bool> TryCallAsync(RoomDuty duty, RoomSnapshot<TMeta, TState> room, int attempt)
    {
        var options = scheduler.Options;
        var (name, callback) = duty is RoomDuty.Due ? (nameof(options.OnDue), options.OnDue!) : (nameof(options.OnEmpty), options.OnEmpty!);
        var api = duty is RoomDuty.Empty ? scheduler.Api.ForEmptyRoom(topic) : scheduler.Api;
        try
        {
            await Task.Run(CallAsync).WaitAsync(CallbackTimeout, SystemClock).ConfigureAwait(false);
            return true;
        }
        catch (Exception failure)
        {
            Rooms.Log.CallbackFailed(name, room.Name, attempt, AttemptsMax, failure);
            return false;
        }

        async Task CallAsync()
        {
            using var trace = CallbackTraces.Start("presence.user_event");
            var scope = scheduler.Services.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
                await callback(api, new(room, scope.ServiceProvider)).ConfigureAwait(false);
        }
    }
}
