using Microsoft.Extensions.Logging;
using PresenceTracker.Protocol.Identity;
using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.SignalR.Connections;

/// <summary>
/// Moves the clients of a stopping node to the other nodes (drains it), in batches (slices). Each is asked to reconnect, or is closed. Its
/// presences are first held: they stay listed until those of its next connection replace them, which shows that the client has arrived.
/// </summary>
/// <param name="listeners">Null if the node must keep listening.</param>
internal sealed partial class Drain(
    ConnectionGate gate,
    Tracker tracker,
    ListenerFactory? listeners,
    TimeSpan timeout,
    TimeProvider time,
    ILogger logger
)
{
    // The name of a node-to-node channel, and of the group on it that draining nodes join to find each other.
    private const string Draining = "presence:draining";

    // How long a client that was asked to move can keep its connection, and how long any client can delay the next slices.
    private static readonly TimeSpan MoveTimeout = TimeSpan.FromSeconds(10);

    // SignalR's automatic reconnect makes its second attempt after 2 s. A client that takes longer may never return.
    private static readonly TimeSpan ArrivalTimeout = TimeSpan.FromSeconds(2.5);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(2);

    private readonly long _began = time.GetTimestamp();
    private readonly DrainPace _pace = new(gate.Count, timeout);
    private readonly HashSet<LiveConnection> _connections = [];
    private readonly Queue<LiveConnection> _remaining = [];
    private readonly List<Move> _moving = [];

    // The result is why the drain ended early, or null if it did not.
    private readonly TaskCompletionSource<string?> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _hasClosedAny;
    private bool _hasMovedAny;

    // After this many rejected connections, assume that the load balancer ignores readiness. A small node would never see ten.
    private int _misroutedLeft = Math.Clamp(gate.Count / 10, 1, 10);

    private TimeSpan Elapsed => time.GetElapsedTime(_began);

    public static IEnumerable<NodeId> PeersOf(Tracker tracker) =>
        tracker.Directory.Staying.Where(node => node.State != MemberState.Down).Select(node => node.Record.Node);

    /// <param name="interrupted">Ends the drain early, without an exception.</param>
    public async Task RunAsync(CancellationToken interrupted)
    {
        LogStarted(gate.Count, Math.Round(timeout.TotalSeconds, 1));
        using var timer = new PeriodicTimer(DrainPace.Interval, time);
        using var interrupt = interrupted.Register(() => _ended.TrySetResult("it was interrupted"));
        gate.Misrouted += OnMisrouted;
        tracker.Background.Observe(nameof(Drain), EndWhenAllPeersStopAsync());
        for (var loggedAt = TimeSpan.Zero; await NextTickAsync(timer).ConfigureAwait(false); )
        {
            if (tracker.Stopped.IsCompleted)
                _ended.TrySetResult("the tracker has stopped");
            var now = Elapsed;
            if (now < _pace.Notice)
                continue; // Load balancers first get time to notice that this node is not ready.

            await StepAsync().ConfigureAwait(false);
            if (now - loggedAt >= LogInterval && !_ended.Task.IsCompleted)
            {
                loggedAt = now;
                LogProgress(_connections.Count - _remaining.Count - _moving.Count, _connections.Count, _moving.Count);
            }
        }

        QueueOpenConnections();
        if (await _ended.Task.ConfigureAwait(false) is { } reason)
            LogGaveUp(_remaining.Count + _moving.Count, _connections.Count, reason);
        else
            LogFinished(_connections.Count, Math.Round(Elapsed.TotalSeconds, 1), _moving.Count);

        // This node's holds end with it, so peers must keep missing clients listed.
        var unmoved = _remaining.SelectMany(connection => connection.Presences()).Where(IsHoldable).ToList();
        await TryWriteAsync(tracker.HoldForMoveAsync(unmoved)).ConfigureAwait(false);
    }

    private async Task<bool> NextTickAsync(PeriodicTimer timer)
    {
        await Task.WhenAny(timer.WaitForNextTickAsync(CancellationToken.None).AsTask(), _ended.Task).ConfigureAwait(false);
        return !_ended.Task.IsCompleted;
    }

    private async Task StepAsync()
    {
        _moving.RemoveAll(TryComplete);
        if (_remaining.Count == 0)
            QueueOpenConnections();

        if (_remaining.Count == 0 && _moving.TrueForAll(move => IsOverdue(move) && !move.Connection.IsOpen))
            _ended.TrySetResult(null); // Only closed connections are left, whose clients may never return.
        else if (Elapsed >= timeout)
            _ended.TrySetResult("the time ran out (option: DrainTimeout)");
        else
            await StartAsync(TakeSlice()).ConfigureAwait(false);
    }

    // Rejects new connections, and queues the open ones. It runs repeatedly, because one that was just admitted can still open later.
    private void QueueOpenConnections()
    {
        foreach (var connection in gate.StopAdmitting().Where(_connections.Add).OrderBy(connection => connection.AskToMove is null))
            _remaining.Enqueue(connection);
    }

    // Clients that can open a second connection (AskToMove) go first, because they stay connected if the load balancer sends them back
    // here. The others must be closed, which waits until one client has arrived or those that were asked are overdue.
    private List<LiveConnection> TakeSlice()
    {
        var count = _pace.NextSlice(Elapsed, _remaining.Count, _moving.Count(move => Elapsed - move.StartedAt < MoveTimeout));
        var mayClose = _hasMovedAny || !_moving.Exists(move => move.Connection.AskToMove is not null && !IsOverdue(move));
        List<LiveConnection> slice = [];
        while (slice.Count < count && (mayClose || _remaining.Peek().AskToMove is not null))
        {
            slice.Add(_remaining.Dequeue());
            mayClose &= _hasMovedAny || slice[^1].AskToMove is null; // Also wait for a client that this slice asks.
        }

        return slice;
    }

    private async Task StartAsync(List<LiveConnection> slice)
    {
        var moves = slice.ConvertAll(connection => new Move(connection, [.. connection.Presences().Where(IsHoldable)], Elapsed));
        await TryWriteAsync(tracker.HoldForMoveAsync(moves.SelectMany(move => move.Held))).ConfigureAwait(false);
        foreach (var connection in slice.Where(connection => connection.IsOpen))
        {
            _hasClosedAny |= connection.AskToMove is null;
            (connection.AskToMove ?? connection.Close)();
        }

        _moving.AddRange(moves);
    }

    // The clients must move even if a shard is down or stuck.
    private async Task TryWriteAsync(Task write) =>
        await write.WaitAsync(TimeSpan.FromSeconds(1), tracker.SystemClock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private bool IsOverdue(Move move) => Elapsed - move.StartedAt >= ArrivalTimeout;

    // Forgets the presences that have been replaced or have ended. Also closes a connection that has stayed open for too long.
    private bool TryComplete(Move move)
    {
        if (Elapsed - move.StartedAt >= MoveTimeout)
            move.Connection.Close();
        while (move.Held is [.., var last] && !IsHoldable(last))
            move.Held.RemoveAt(move.Held.Count - 1);
        var isComplete = move.Held.Count == 0 && !move.Connection.IsOpen;
        _hasMovedAny |= isComplete;
        return isComplete;
    }

    /// <summary>Whether the presence is still listed, and has a leave grace: a time for which it outlives its connection.</summary>
    private bool IsHoldable(PresenceId id) =>
        tracker.GetAllByKey(id.Topic, id.Key, id.Owner).Exists(presence => presence.LeaveGrace > TimeSpan.Zero);

    // Runs for each rejected client. A load balancer without health checks tries another node only if it fails to connect. If this node
    // cannot stop listening (no listeners, or none bound), the clients that it has disconnected can only get away when it stops.
    private void OnMisrouted()
    {
        if (Interlocked.Decrement(ref _misroutedLeft) > 0)
            return;

        if (listeners?.StopListening() == true)
            LogMisrouted();
        else if (_hasClosedAny && listeners is not { HasBound: true })
            _ended.TrySetResult("the load balancer still sends clients here (option: DrainTimeout)");
    }

    private async Task EndWhenAllPeersStopAsync()
    {
        // The channel stays open until the node stops.
        var channel = await tracker.OpenChannelAsync(Draining, CancellationToken.None).ConfigureAwait(false);
        tracker.Background.Observe(nameof(Drain), channel.JoinAsync(Draining));
        while (!_ended.Task.IsCompleted)
        {
            var draining = await channel.FindAsync(Draining, CancellationToken.None).ConfigureAwait(false);
            if (!PeersOf(tracker).Except(draining).Any())
                _ended.TrySetResult("all other nodes are stopping");
            await Task.WhenAny(Task.Delay(DrainPace.Interval, time), _ended.Task).ConfigureAwait(false);
        }
    }

    [LoggerMessage(3290, LogLevel.Information, "Draining {Count} connections to other nodes, for up to {Seconds} s")]
    private partial void LogStarted(int count, double seconds);

    [LoggerMessage(3291, LogLevel.Information, "Draining: {Done} of {Count} connections are done, and {Moving} are moving")]
    private partial void LogProgress(int done, int count, int moving);

    [LoggerMessage(3292, LogLevel.Information, "Drained {Count} connections in {Seconds} s; {Missing} clients have not reconnected yet")]
    private partial void LogFinished(int count, double seconds, int missing);

    [LoggerMessage(3293, LogLevel.Warning, "Draining ended before {Remaining} of {Count} connections had moved, because {Reason}")]
    private partial void LogGaveUp(int remaining, int count, string reason);

    [LoggerMessage(3294, LogLevel.Information, "Draining: the load balancer still sends clients here, so this node stops listening")]
    private partial void LogMisrouted();

    /// <param name="Held">The presences that no other connection has replaced yet.</param>
    private sealed record Move(LiveConnection Connection, List<PresenceId> Held, TimeSpan StartedAt);
}
