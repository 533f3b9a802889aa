namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// The time from which the receiver, the bans and the last-seen times must be right: 30 s after the last fault. Nothing can act on a
/// failure before the failure detector does, so it is never earlier than 10 s after the detector's last verdict.
/// </summary>
/// <remarks>It must precede the checkers that read it.</remarks>
internal sealed class RecoveryDeadline : Checker
{
    private static readonly TimeSpan AfterLastFault = TimeSpan.FromSeconds(30);

    // A reporter delays a reset event by 6 s, and then sends it at its next timer tick.
    private static readonly TimeSpan AfterLastVerdict = TimeSpan.FromSeconds(10);

    private MonotonicTime _lastFaultAt;
    private MonotonicTime _lastVerdictAt;
    private bool _isIdle;

    public override string Rule => "the cluster recovers in time";

    public MonotonicTime At => IsExtended ? _lastVerdictAt + AfterLastVerdict : _lastFaultAt + AfterLastFault;

    public bool IsExtended => _lastVerdictAt + AfterLastVerdict > _lastFaultAt + AfterLastFault;

    /// <summary>Whether the deadline has passed, or passes within that time. False at rest, when the run makes new changes.</summary>
    public bool IsDue(SimulatedCluster cluster, TimeSpan within = default) => !_isIdle && cluster.Events.Now + within >= At;

    public override void TimePassed(SimulatedCluster cluster)
    {
        if (!cluster.Workload.IsStopped)
            _lastFaultAt = cluster.Events.Now;
        else if (!_isIdle && IsDetecting(cluster))
            _lastVerdictAt = cluster.Events.Now;
    }

    public override void IdleBegan(SimulatedCluster cluster) => _isIdle = true;

    /// <summary>
    /// Whether a node is not ready, or is wrong about which nodes run. A node that is down and whose port stays silent may still be running
    /// behind a partition, so the verdict on it is its removal.
    /// </summary>
    private static bool IsDetecting(SimulatedCluster cluster) =>
        cluster.Running.Any(node => !node.IsReady)
        || (Convergence.FalseSuspicion(cluster) ?? Convergence.UndetectedFailure(cluster)) is not null
        || cluster.Running.Any(node =>
            node.Directory.Nodes.Any(known =>
                known.State == MemberState.Down && !cluster.Network.IsPortClosed(node, known.Record.Node.Address)
            )
        );
}
