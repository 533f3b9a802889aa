namespace PresenceTracker.Simulator.Workloads;

/// <summary>
/// A lease that cannot expire during a run, so it disappears only if its end reaches the holder. It is renewed through random nodes and
/// then ended. The end is retried only if the lease is still listed and the protocol did not guarantee the previous end.
/// </summary>
internal sealed class LongLease(SimulatedCluster cluster, MovingLease lease, Prng prng)
{
    public static readonly TimeSpan Duration = TimeSpan.FromHours(1);

    private static readonly TimeSpan RenewalMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan EndAgainAfter = TimeSpan.FromSeconds(1);

    // The protocol dates a repeated end earlier by up to a second plus clock drift. The last renewal must be older than that.
    private static readonly TimeSpan DelayBeforeEnd = TimeSpan.FromSeconds(4);

    // More than a run ends, so a shard with at least this limit never evicts an end.
    private const int EndedLeasesEnough = 100;

    private readonly List<SimulatedNode> _contacted = [];
    private readonly List<SimulatedNode> _renewing = [];
    private MonotonicTime _endsAt;
    private MonotonicTime _renewedAt;
    private Acknowledgement? _acknowledged;

    /// <summary>Whether the end was acknowledged and is still remembered. A shard loses it by crashing, or by evicting it.</summary>
    private bool IsEndGuaranteed =>
        cluster.Options.Replication.EndedLeasesMax >= EndedLeasesEnough
        && _acknowledged is var (node, replica)
        && node.IsAlive
        && lease.ReplicaOn(node) == replica;

    /// <summary>Whether a renewal may still be pending on a node or in the network.</summary>
    private bool IsRenewalInFlight => _renewing.Exists(node => node.IsAlive) || _contacted.Exists(node => node.LeaseMessagesInFlight > 0);

    /// <param name="until">When to stop renewing.</param>
    public void KeepRenewing(MonotonicTime until)
    {
        if (cluster.Events.Now >= until)
        {
            _endsAt = cluster.Events.Now + DelayBeforeEnd;
            End();
            return;
        }

        if (cluster.Workload.AnyNode() is { } node)
        {
            _contacted.Add(node);
            _renewing.Add(node);
            lease.RenewThrough(node, _ => _renewing.Remove(node));
        }

        cluster.Events.After(RenewalMax * prng.NextDouble(), () => KeepRenewing(until));
    }

    private void End()
    {
        if (IsRenewalInFlight)
        {
            _renewedAt = cluster.Events.Now;
        }

        if (cluster.Events.Now >= _endsAt && !IsEndGuaranteed && cluster.Running.Any(lease.IsListedOn) && PickEndingNode() is { } node)
        {
            var replica = lease.ReplicaOn(node);
            var mayBeRenewed = cluster.Events.Now - _renewedAt < DelayBeforeEnd;
            lease.EndThrough(node, status =>
            {
                if (status == TrackStatus.Unanswered)
                {
                    return;
                }

                _acknowledged = mayBeRenewed ? null : new Acknowledgement(node, replica);
                cluster.Coverage.Add(mayBeRenewed ? "end of a lease acknowledged, but may be renewed" : "end of a lease acknowledged");
            });
        }

        cluster.Events.After(EndAgainAfter, End);
    }

    /// <summary>
    /// Prefers a node that does not list the lease, because its request cannot reach the holder directly. Returns null to wait for one.
    /// </summary>
    private SimulatedNode? PickEndingNode()
    {
        var unaware = cluster.Running.Where(node => node.Shards.Count > 0 && !lease.IsListedOn(node)).ToList();
        if (unaware.Count > 0)
        {
            cluster.Coverage.Add("lease ended where it is not listed");
            return prng.Pick(unaware);
        }

        // Occasionally, and always after the fault phase, use a node that lists the lease. The holder may not respond to it.
        return cluster.Events.Now - default(MonotonicTime) < cluster.Options.FaultPhaseDuration && !prng.Chance(0.1)
            ? null
            : cluster.Workload.AnyNode();
    }

    /// <param name="Node">The node that acknowledged the end.</param>
    /// <param name="Replica">The replica of the lease's shard on that node at the time.</param>
    private sealed record Acknowledgement(SimulatedNode Node, ReplicaId Replica);
}
