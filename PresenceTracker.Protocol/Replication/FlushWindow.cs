using PresenceTracker.Protocol.Gossip;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Decides when the shard flushes, that is, sends its unsent writes to other nodes as deltas. A flush starts a window, and writes within it
/// wait for its end. So a burst becomes a few messages, and a single change never waits. If the cluster has a budget of deltas per second,
/// <see cref="AdaptiveWindow"/> sets the window, which is zero below that budget. Otherwise the window is fixed.
/// </summary>
internal sealed class FlushWindow(PresenceSet set, ReplicaReports reports, ReplicationOptions options, TokenSource tokens)
{
    // The shards split the budget. With many, an equal share would be so small that one busy topic slows down a cluster of three nodes.
    private const int BudgetSharesMax = 8;

    private readonly AdaptiveWindow? _adaptive = options.DeltasPerSecondMax is { } budget
        ? new AdaptiveWindow((double)budget / Math.Min(options.Set.ShardCount ?? 1, BudgetSharesMax), options.FlushWindow)
        : null;

    private MonotonicTime _end = new(long.MinValue);
    private ulong? _timer;

    /// <summary>Call this for each new delta that another node has pushed or broadcast.</summary>
    public void PeerFlushed(ReplicaChanges delta, bool isBroadcast, MonotonicTime now) => _adaptive?.Count(delta, isBroadcast, now);

    /// <summary>Call this after each batch of writes. <c>set.Context</c> numbers the last write, <c>FlushedTo</c> the last sent.</summary>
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
        _adaptive?.CountOwn(set.Context - set.FlushedTo.Value, set.Replicas.LivePeerCount, now);
        (set.FlushedTo, _end) = (set.Context, now + (_adaptive?.Length(now) ?? options.FlushWindow));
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
}
