namespace PresenceTracker.Simulator.Workloads;

/// <summary>
/// A lease that lasts longer than a run, so that nothing of it runs out: whoever holds it must hear of its end. A backend keeps it for some
/// time through whichever node it reaches, and ends it; once more only if the end was not acknowledged, or need not hold, and somebody
/// lists it.
/// </summary>
internal sealed class LastingLease(SimulatedCluster cluster, MovingLease lease, Prng prng)
{
    public static readonly TimeSpan Duration = TimeSpan.FromHours(1);

    private static readonly TimeSpan RenewalMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan EndAgainAfter = TimeSpan.FromSeconds(1);

    // A repeated end is dated back by the time that its first step took, a second at most, and by the drift of two clocks.
    private static readonly TimeSpan RestBeforeEnd = TimeSpan.FromSeconds(4);

    // More leases than a run ends: a shard that remembers so many forgets none for want of room.
    private const int EndedLeasesEnough = 100;

    private readonly List<SimulatedNode> _asked = [];
    private readonly List<SimulatedNode> _renewing = [];
    private MonotonicTime _endsAt;
    private MonotonicTime _renewedAt;
    private Acknowledgement? _acknowledged;

    /// <summary>
    /// Whether the end was acknowledged and has to hold. It is forgotten with the shard that it was asked of, or for later ones if that
    /// remembers few.
    /// </summary>
    private bool IsGoneForGood =>
        cluster.Options.Replication.EndedLeasesMax >= EndedLeasesEnough
        && _acknowledged is var (through, replica)
        && through.IsAlive
        && lease.ReplicaOn(through) == replica;

    /// <summary>Whether somebody who was asked for a renewal may still make it, or has sent one that still arrives.</summary>
    private bool IsRenewalInFlight => _renewing.Exists(node => node.IsAlive) || _asked.Exists(node => node.LeaseMessagesInFlight > 0);

    /// <param name="until">When the backend renews it no more.</param>
    public void Keep(MonotonicTime until)
    {
        if (cluster.Events.Now >= until)
        {
            _endsAt = cluster.Events.Now + RestBeforeEnd;
            End();
            return;
        }

        if (cluster.Workload.AnyNode() is { } node)
        {
            _asked.Add(node);
            _renewing.Add(node);
            lease.RenewThrough(node, _ => _renewing.Remove(node));
        }

        cluster.Events.After(RenewalMax * prng.NextDouble(), () => Keep(until));
    }

    private void End()
    {
        if (IsRenewalInFlight)
        {
            _renewedAt = cluster.Events.Now;
        }

        if (cluster.Events.Now >= _endsAt && !IsGoneForGood && cluster.Running.Any(lease.IsListedOn) && Teller() is { } node)
        {
            var replica = lease.ReplicaOn(node);
            var mayBeRenewed = cluster.Events.Now - _renewedAt < RestBeforeEnd;
            lease.EndThrough(node, status =>
            {
                if (status == TrackStatus.Unanswered)
                {
                    return;
                }

                _acknowledged = mayBeRenewed ? null : new Acknowledgement(node, replica);
                cluster.Marks.Add(mayBeRenewed ? "end of a lease acknowledged, but may be renewed" : "end of a lease acknowledged");
            });
        }

        cluster.Events.After(EndAgainAfter, End);
    }

    /// <summary>
    /// Somebody who does not list the lease though it is held, as long as there may be such a node: its holder does not hear of the end.
    /// </summary>
    private SimulatedNode? Teller()
    {
        var unaware = cluster.Running.Where(node => node.Shards.Count > 0 && !lease.IsListedOn(node)).ToList();
        if (unaware.Count > 0)
        {
            cluster.Marks.Add("lease ended where it is not listed");
            return prng.Pick(unaware);
        }

        // Now and then somebody is asked who lists it, and whom the holder may not answer.
        return cluster.Events.Now - default(MonotonicTime) < cluster.Options.FaultyTime && !prng.Chance(0.1)
            ? null
            : cluster.Workload.AnyNode();
    }

    /// <param name="Through">Who was asked.</param>
    /// <param name="Replica">What its shard of the lease was then.</param>
    private sealed record Acknowledgement(SimulatedNode Through, ReplicaId Replica);
}
