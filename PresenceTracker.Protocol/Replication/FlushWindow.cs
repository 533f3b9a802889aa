using PresenceTracker.Protocol.Gossip;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Decides when the shard sends its own operations: the first immediately, then at most one batch per flush window. So a burst becomes a
/// few messages, and a single change never waits. Unless the window is fixed or the cluster is busy, windows without a change are saved
/// up as in a token bucket, so that changes that merely happen to be close do not wait either.
/// </summary>
internal sealed class FlushWindow(PresenceSet set, ReplicaReports reports, ReplicationOptions options, TokenSource tokens)
{
    // With many shards, an equal share would be so small that one busy topic slows down a cluster of three nodes.
    private const int BudgetSharesMax = 8;

    // A heuristic. At a quarter of the maximum rate, fewer than 1 in 1,000 random arrivals then wait.
    private const int SavedWindowsMax = 3;

    private readonly AdaptiveWindow? _adaptive = options.DeltasPerSecondMax is { } budget
        ? new AdaptiveWindow((double)budget / Math.Min(options.Set.ShardCount ?? 1, BudgetSharesMax))
        : null;

    private MonotonicTime _end = new(long.MinValue);
    private ulong? _timer;

    /// <summary>Call this for each new delta that another node has pushed or broadcast.</summary>
    public void PeerFlushed(ReplicaChanges delta, bool isBroadcast, MonotonicTime now) => _adaptive?.Count(delta, isBroadcast, now);

    /// <summary>Call this after each batch.</summary>
    public void BatchCompleted(MonotonicTime now, List<ReplicationEffect> effects)
    {
        if (set.Context == set.FlushedTo)
        {
            return;
        }

        // An actor system's timer may fire several windows late, so a write after the window's end does not wait for the timer.
        if (now < _end)
        {
            if (_timer is null)
            {
                _timer = tokens.Next();
                effects.Add(new ReplicationEffect.ScheduleTimer(new ReplicationTimer.FlushDue(_timer.Value), _end - now));
            }

            return;
        }

        var deltas = set.OwnOperationsAfter(set.FlushedTo!.Value);
        (set.FlushedTo, _end) = (set.Context, NextEnd(now));
        reports.Report(set.Self, effects);

        // Empty if one window had more writes than the log holds. The peers then catch up when gossip next compares their state with ours.
        if (!deltas.IsEmpty)
        {
            effects.Add(new ReplicationEffect.TellGossip(new GossipInput.LocalChange(deltas)));
        }
    }

    public void TimerFired(ulong token, MonotonicTime now, List<ReplicationEffect> effects)
    {
        if (token == _timer)
        {
            _timer = null;
            BatchCompleted(now, effects);
        }
    }

    private MonotonicTime NextEnd(MonotonicTime now)
    {
        if (_adaptive?.Length(now) is not { } forLoad)
            return now + options.FlushWindow;
        if (forLoad > options.FlushWindow)
            return now + forLoad;

        var earliestStart = now + (-SavedWindowsMax * options.FlushWindow);
        return (_end > earliestStart ? _end : earliestStart) + options.FlushWindow;
    }
}
