using System.Runtime.ExceptionServices;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Rooms.Decisions;

namespace PresenceTracker.Lobbies;

/// <summary>One caller's decision about a room. It runs the caller's function in each turn that the actor gives it. Thread-safe.</summary>
internal sealed class PendingDecision(INodeContext node, string room, TimeSpan idleTimeout, Func<RoomTurn, RoomDecision> decide)
    : RoomCall(room, idleTimeout),
        IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [ThreadStatic]
    private static RoomTurn? _turnOfThread;

    private readonly TaskCompletionSource<RoomOutcome> _outcome = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ExecutionContext? _context = ExecutionContext.Capture();

    // The result of the last turn.
    private volatile ExceptionDispatchInfo? _failure;
    private volatile bool _holdsLock;

    /// <summary>Returns the members that the function on this thread decides with; null if no function for that room is running.</summary>
    public static TopicView? MembersInTurn(string room) => _turnOfThread?.Call.Room == room ? _turnOfThread.ReadMembers() : null;

    public async Task<RoomOutcome> RunAsync(CancellationToken token)
    {
        using var stopRegistration = node.WhenTerminated(cause => _outcome.TrySetException(cause));
        node.TellUnlessTerminated(Part.Rooms, this);
        await ((Task)_outcome.Task).WaitAsync(Timeout, node.SystemClock, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_outcome.Task.IsCompleted)
        {
            Release();
            token.ThrowIfCancellationRequested();
            throw new TimeoutException($"A change of the topic '{Room}' has waited for other changes for 30 s. It may have been made.");
        }

        var outcome = await _outcome.Task.ConfigureAwait(false);
        if (outcome == RoomOutcome.Applied)
            _failure?.Throw();
        return outcome;
    }

    public override void OnTurn(RoomTurn turn) => ThreadPool.UnsafeQueueUserWorkItem(Decide, turn, preferLocal: false);

    public override void OnCompleted(RoomOutcome outcome) => _outcome.TrySetResult(outcome);

    /// <summary>Can be called more than once.</summary>
    public void Dispose()
    {
        if (_holdsLock)
            Release();
    }

    private void Release() => node.TellUnlessTerminated(Part.Rooms, new RoomReleased(this));

    private void Decide(RoomTurn turn)
    {
        if (_context is not null)
            ExecutionContext.Restore(_context);

        RoomDecision decision = new RoomDecision.Keep();
        _failure = null;
        _turnOfThread = turn;
        try
        {
            decision = decide(turn);
        }
        catch (Exception failure)
        {
            _failure = ExceptionDispatchInfo.Capture(failure);
        }

        _turnOfThread = null;
        _holdsLock = decision is RoomDecision.Admit or RoomDecision.Close;
        node.TellUnlessTerminated(Part.Rooms, new RoomDecided(turn, decision));
    }
}
