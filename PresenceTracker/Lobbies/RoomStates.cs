using PresenceTracker.Configuration;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Lobbies;

/// <summary>
/// The states of the cluster's rooms, as this node's callers read and write them. A room is named by its topic. Thread-safe.
/// </summary>
/// <param name="ready">Completes when the node has the states of its cluster, and fails if it stops first.</param>
internal sealed class RoomStates(INodeContext node, PresenceSettings settings, Func<Task> ready)
{
    // A function that hangs must not collect waiting callers forever.
    private static readonly TimeSpan TurnTimeout = TimeSpan.FromSeconds(30);

    private readonly SharedByKey<string, SemaphoreSlim> _locks = new();
    private volatile ImmutableDictionary<string, RoomValue> _values = [];

    /// <summary>Raised with a room's topic when its fields have changed. It runs in the actor, so a handler must be quick.</summary>
    public event Action<string>? Changed;

    /// <summary>Completes when a starting node has stopped waiting for its neighbors' states.</summary>
    public TaskCompletionSource Loaded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public PendingCloses Closes { get; } = new(node.SystemClock);

    /// <summary>An immutable snapshot, which includes the tombstones of rooms that have ended.</summary>
    public ImmutableDictionary<string, RoomValue> All => _values;

    public RoomValue this[string room] => _values.GetValueOrDefault(room, RoomValue.None);

    /// <summary>Only the actor calls this.</summary>
    public void Publish(string room, RoomValue value)
    {
        var before = this[room];
        _values = value == RoomValue.None ? _values.Remove(room) : _values.SetItem(room, value);
        if (value.ClosedAt > before.ClosedAt)
            Closes.OnStateDiscarded(room);
        if (!before.HasSameFields(value))
            Changed?.Invoke(room);
    }

    /// <summary>Restarts the idle timeout of a room that has a state.</summary>
    public void Visit(string room) => node.TellUnlessTerminated(Part.RoomStates, new RoomVisited(room));

    /// <summary>Changes a room's state. The functions for one room run one at a time on this node.</summary>
    /// <param name="update">Returns the state before and after the change. It runs again if the room is closed meanwhile.</param>
    /// <returns>Completes when the neighbors that respond have the change.</returns>
    /// <exception cref="LimitExceededException">The state is too large, or there is no memory for it.</exception>
    /// <exception cref="TimeoutException">Other functions for the room have run for 30 seconds.</exception>
    public async Task UpdateAsync(
        string room,
        TimeSpan idleTimeout,
        Func<RoomValue, (Meta Before, Meta After)> update,
        CancellationToken token
    )
    {
        await ready().WaitAsync(token).ConfigureAwait(false);
        Call? applied;
        var roomLock = _locks.Acquire(room, static () => new SemaphoreSlim(1));
        try
        {
            await EnterAsync(room, roomLock, token).ConfigureAwait(false);
            try
            {
                await Closes.WaitAsync(room, token).ConfigureAwait(false);
                do applied = await TrySendAsync(new Call(room, idleTimeout, WriteOf(this[room], update))).ConfigureAwait(false);
                while (applied is null);
            }
            finally
            {
                roomLock.Release();
            }
        }
        finally
        {
            _locks.Release(room, roomLock);
        }

        await WaitAsync(applied.Replicated).WaitAsync(token).ConfigureAwait(false);
    }

    /// <summary>Discards a room's state on all nodes.</summary>
    public async Task CloseAsync(string room, TimeSpan idleTimeout, CancellationToken token)
    {
        await ready().WaitAsync(token).ConfigureAwait(false);
        var applied = await TrySendAsync(new Call(room, idleTimeout, write: null)).ConfigureAwait(false);
        await WaitAsync(applied!.Replicated).WaitAsync(token).ConfigureAwait(false);
    }

    private RoomWrite WriteOf(RoomValue basis, Func<RoomValue, (Meta Before, Meta After)> update)
    {
        var (before, after) = update(basis);
        var (fields, bytes, bytesMax) = (RoomJson.Compare(before, after), after.Utf8.Length, settings.MetaBytesMax);

        // Concurrent writes can merge to a state over the limit, which must not freeze the room. No single field is ever over it.
        var merged = before.Utf8.Length;
        var isTolerated =
            !basis.HasEnded
            && merged > bytesMax
            && bytes <= Math.Max(merged, 2 * bytesMax)
            && fields.All(each => each.Json.Length <= bytesMax);
        return bytes <= bytesMax || isTolerated
            ? new(basis, fields)
            : throw new LimitExceededException("room state", $"{bytes} bytes", $"at most {bytesMax} bytes", "presence.limits.meta");
    }

    private async Task EnterAsync(string room, SemaphoreSlim roomLock, CancellationToken token)
    {
        if (roomLock.Wait(0, token))
            return;

        using var timeout = new CancellationTokenSource(TurnTimeout, node.SystemClock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(token, timeout.Token);
        try
        {
            await roomLock.WaitAsync(either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!token.IsCancellationRequested)
        {
            throw new TimeoutException($"Failed to update the state of the topic '{room}', because earlier updates have run for 30 s.");
        }
    }

    /// <returns>Null if the write is outdated.</returns>
    private async Task<Call?> TrySendAsync(Call call)
    {
        node.TellUnlessTerminated(Part.RoomStates, call);
        return await WaitAsync(call.Decided).ConfigureAwait(false) switch
        {
            RoomOutcome.Applied => call,
            RoomOutcome.Outdated => null,
            _ => throw new LimitExceededException(
                "rooms",
                "too many rooms have a state",
                $"at most {settings.RoomsBytesMax} bytes of states",
                "presence.limits.rooms-size"
            )
            {
                Code = PresenceErrorCode.LimitExceeded,
            },
        };
    }

    private async Task<T> WaitAsync<T>(TaskCompletionSource<T> answer)
    {
        using var stopRegistration = node.WhenTerminated(cause => answer.TrySetException(cause));
        return await answer.Task.ConfigureAwait(false);
    }

    private sealed class Call(string room, TimeSpan idleTimeout, RoomWrite? write) : RoomRequest(room, idleTimeout, write)
    {
        public TaskCompletionSource<RoomOutcome> Decided { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<bool> Replicated { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override void OnDecided(RoomOutcome outcome) => Decided.TrySetResult(outcome);

        public override void OnReplicated() => Replicated.TrySetResult(true);
    }
}
