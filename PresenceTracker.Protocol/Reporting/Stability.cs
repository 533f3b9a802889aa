namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Finds the <em>stable time</em> of the reporters (the nodes that send events to one webhook or handler): each has received all
/// that any of them had received by then. A reporter forgets only older events, so it can still resend after a long stall.
/// </summary>
/// <remarks>
/// Each reporter publishes a round number in its status, which replicates as a presence. It enters the next round only when all have
/// reached its own and know the same nodes (the alpha synchronizer; Awerbuch, 1985). Three rounds, from a multiple of three, make a
/// <em>barrier</em>. When it ends, every reporter has received what the others had written when it began, so its start becomes the stable
/// time. Deviation: the statuses replicate in only one shard, and nodes that do not report take no part, so a barrier takes effect only
/// after <see cref="ReportingOptions.ReplicationLagMax"/>.
/// </remarks>
internal sealed class Stability(ReportingOptions options)
{
    private const int RoundsPerBarrier = 3;

    // Each round is one update per reporter, so larger clusters wait longer between barriers.
    private const double ReportersPerInterval = 5;

    // The barriers that have ended but not yet taken effect, the one in progress, and the start of the last one that ended.
    private readonly Queue<(MonotonicTime BegunAt, MonotonicTime EffectiveAt)> _passed = [];
    private (MonotonicTime BegunAt, long LastRound)? _barrier;
    private MonotonicTime? _lastPassed;
    private MonotonicTime _neededUntil;
    private MonotonicTime _nextAt;
    private long? _acknowledgingRound;

    public long Round { get; private set; }

    /// <summary>A checksum of the reporters and the cluster members that this node knows, including itself.</summary>
    public ulong View { get; private set; }

    /// <summary>Whether all reporters have the same view, so that they assign topics alike and see the same presences.</summary>
    public bool IsAgreed { get; private set; }

    /// <summary>The stable time; null before the first barrier.</summary>
    public MonotonicTime? Time { get; private set; }

    /// <summary>Whether this node needs no further round.</summary>
    public bool IsIdle => IsStableThrough(_neededUntil) && Round % RoundsPerBarrier == 0;

    /// <summary>Whether all reporters have received a status that this node wrote after <see cref="RequestAcknowledgement"/>.</summary>
    public bool IsAcknowledged { get; private set; }

    /// <summary>Starts rounds at once, so that a stopping node learns when its last status has reached the others.</summary>
    /// <remarks>Another reporter reaches <c>Round + 2</c> only after it has received our status with <c>Round + 1</c>.</remarks>
    public void RequestAcknowledgement() => _acknowledgingRound = Round + 2;

    public bool IsStableThrough(MonotonicTime time) => time <= Time;

    /// <summary>Requests barriers until the stable time is <c>StabilityWait</c> past now. An idle cluster runs none.</summary>
    public void KeepAdvancing(MonotonicTime now) => _neededUntil = now + options.StabilityWait;

    /// <summary>Enters the rounds that the other reporters' statuses allow, and updates the stable time.</summary>
    public void Advance(ulong view, IReadOnlyList<ReporterStatus> peers, MonotonicTime now)
    {
        if (view != View)
        {
            (View, _barrier, _nextAt) = (view, null, now);
            KeepAdvancing(now);
        }

        // A node that lags by more than one round, such as a new one, skips ahead and gives up its barrier.
        var (lowest, highest) = peers.Count == 0 ? (long.MaxValue, 0) : (peers.Min(other => other.Round), peers.Max(other => other.Round));
        if (highest > Round + 1)
            (Round, _barrier) = (highest, null);

        IsAcknowledged |= lowest >= _acknowledgingRound;
        IsAgreed = peers.All(other => other.View == view);
        while (IsAgreed && lowest >= Round)
        {
            if (_barrier is var (begunAt, lastRound) && Round == lastRound)
            {
                _passed.Enqueue((begunAt, now + options.ReplicationLagMax));
                (_barrier, _lastPassed) = (null, begunAt);
            }

            if (Round % RoundsPerBarrier == 0)
            {
                // Begin a barrier if this node needs one, or another reporter has begun one. A null _lastPassed makes the <= false.
                var isDue = (!(_neededUntil <= _lastPassed) && now >= _nextAt) || Round < _acknowledgingRound;
                if (!isDue && highest <= Round)
                    break;

                _barrier = (now, Round + RoundsPerBarrier);
                _nextAt = now + (options.ReplicationLagMax * Math.Max(1, (peers.Count + 1) / ReportersPerInterval));
            }

            Round++;
        }

        while (_passed.TryPeek(out var oldest) && oldest.EffectiveAt <= now)
            Time = _passed.Dequeue().BegunAt;
    }
}
