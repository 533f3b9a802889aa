using Microsoft.Extensions.Logging;
using PresenceTracker.Messages;
using PresenceTracker.Protocol.Identity;

namespace PresenceTracker.SignalR.Connections;

/// <summary>
/// Moves the clients of a stopping node to the other nodes, in slices. A client's presences are held before it moves, so that those of its
/// next connection replace them. That also shows when it has arrived.
/// </summary>
internal sealed partial class Drain(ConnectionGate gate, Tracker tracker, TimeSpan timeout, TimeProvider time, ILogger logger)
{
    // The nodes that are draining join this group, on the channel of the same name.
    private const string Draining = "presence:draining";

    // Republishing costs as much as an update. With more presences, the other nodes extend the grace as far by themselves.
    private const int RepublishedMax = 3_000;

    // How long a client that was asked to move can keep its connection, and how long any client can delay the next slices.
    private static readonly TimeSpan MoveTimeout = TimeSpan.FromSeconds(10);

    // A client that takes longer may never return, and must not delay the shutdown.
    private static readonly TimeSpan ArrivalTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(2);

    private readonly long _began = time.GetTimestamp();
    private readonly List<Move> _moving = [];

    private TimeSpan Elapsed => time.GetElapsedTime(_began);

    public static IEnumerable<NodeId> PeersOf(Tracker tracker) =>
        tracker.Nodes.Where(node => !node.IsSelf && node.State != NodeState.Down).Select(node => node.Node);

    /// <param name="cancellationToken">Ends the drain early, without an exception.</param>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var pace = new DrainPace(gate.Count, timeout);
        LogStarted(logger, gate.Count, Math.Round(timeout.TotalSeconds, 1));

        // The channel stays open until the node stops.
        var channel = await tracker.OpenChannelAsync(Draining, CancellationToken.None).ConfigureAwait(false);
        tracker.Background.Observe(nameof(Drain), channel.JoinAsync(Draining));
        await Task.Delay(pace.Notice, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        var remaining = new Queue<LiveConnection>(gate.StopAdmitting());
        var total = remaining.Count;
        if (await MoveAsync(remaining, pace, channel, cancellationToken).ConfigureAwait(false) is { } reason)
            LogGaveUp(logger, remaining.Count + _moving.Count, total, reason);
        else
            LogFinished(logger, total, Math.Round(Elapsed.TotalSeconds, 1), _moving.Count);

        // This node's holds end with it, so the other nodes must wait for the clients that have not arrived.
        var unmoved = remaining.SelectMany(connection => connection.Presences()).Where(IsHoldable).ToList();
        var missing = _moving.SelectMany(move => move.Held).Concat(unmoved).ToList();
        if (missing.Count <= RepublishedMax)
            await TryWriteAsync(tracker.ExtendLeaveGraceAsync(missing)).ConfigureAwait(false);
        await TryWriteAsync(tracker.HoldForMoveAsync(unmoved)).ConfigureAwait(false);
    }

    // The clients must move even if a shard is down or stuck.
    private async Task TryWriteAsync(Task write) =>
        await write.WaitAsync(TimeSpan.FromSeconds(1), tracker.SystemClock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <returns>Why it ended early; null if it did not.</returns>
    private async Task<string?> MoveAsync(Queue<LiveConnection> remaining, DrainPace pace, NodeChannel channel, CancellationToken aborted)
    {
        var (total, loggedAt) = (remaining.Count, Elapsed);
        var draining = Task.FromResult(await channel.FindAsync(Draining, CancellationToken.None).ConfigureAwait(false));
        using var timer = new PeriodicTimer(DrainPace.Interval, time);
        while (remaining.Count > 0 || _moving.Exists(move => !IsOverdue(move) || move.Connection.IsOpen))
        {
            if (aborted.IsCancellationRequested || Elapsed >= timeout)
                return "the time ran out (option: DrainTimeout)";
            if (tracker.Stopped.IsCompleted)
                return "the tracker has stopped";
            if (draining.IsCompletedSuccessfully && !PeersOf(tracker).Except(await draining.ConfigureAwait(false)).Any())
                return "all other nodes are stopping";

            var count = pace.NextSlice(Elapsed, remaining.Count, _moving.Count(move => Elapsed - move.StartedAt < MoveTimeout));
            await StartAsync([.. Enumerable.Range(0, count).Select(_ => remaining.Dequeue())]).ConfigureAwait(false);
            await timer.WaitForNextTickAsync(CancellationToken.None).ConfigureAwait(false);
            _moving.RemoveAll(TryComplete);
            if (Elapsed - loggedAt >= LogInterval)
            {
                (loggedAt, draining) = (Elapsed, channel.FindAsync(Draining, CancellationToken.None));
                LogProgress(logger, total - remaining.Count - _moving.Count, total, _moving.Count);
            }
        }

        return null;
    }

    private bool IsOverdue(Move move) => Elapsed - move.StartedAt >= ArrivalTimeout;

    private async Task StartAsync(LiveConnection[] slice)
    {
        var moves = Array.ConvertAll(slice, connection => new Move(connection, [.. connection.Presences().Where(IsHoldable)], Elapsed));
        await TryWriteAsync(tracker.HoldForMoveAsync(moves.SelectMany(move => move.Held))).ConfigureAwait(false);
        foreach (var connection in slice.Where(connection => connection.IsOpen))
            (connection.AskToMove ?? connection.Close)();
        _moving.AddRange(moves);
    }

    private bool TryComplete(Move move)
    {
        if (Elapsed - move.StartedAt >= MoveTimeout)
            move.Connection.Close();
        while (move.Held is [.., var last] && !IsHoldable(last))
            move.Held.RemoveAt(move.Held.Count - 1);
        return move.Held.Count == 0 && !move.Connection.IsOpen;
    }

    /// <summary>Whether the presence is still listed, and has a leave grace.</summary>
    private bool IsHoldable(PresenceId id) =>
        tracker.GetAllByKey(id.Topic, id.Key).Exists(presence => presence.IsOwnedBy(id.Owner) && presence.LeaveGrace > TimeSpan.Zero);

    [LoggerMessage(3290, LogLevel.Information, "Draining {Count} connections to other nodes, for up to {Seconds} s")]
    private static partial void LogStarted(ILogger logger, int count, double seconds);

    [LoggerMessage(3291, LogLevel.Information, "Draining: {Done} of {Count} connections are done, and {Moving} are moving")]
    private static partial void LogProgress(ILogger logger, int done, int count, int moving);

    [LoggerMessage(3292, LogLevel.Information, "Drained {Count} connections in {Seconds} s; {Missing} clients have not reconnected yet")]
    private static partial void LogFinished(ILogger logger, int count, double seconds, int missing);

    [LoggerMessage(3293, LogLevel.Warning, "Draining ended before {Remaining} of {Count} connections had moved, because {Reason}")]
    private static partial void LogGaveUp(ILogger logger, int remaining, int count, string reason);

    /// <param name="Held">The presences that no other connection has replaced yet.</param>
    private sealed record Move(LiveConnection Connection, List<PresenceId> Held, TimeSpan StartedAt);
}
