namespace PresenceTracker.Simulator.Workloads;

/// <summary>
/// A lease that is renewed through random nodes, so its holder can change. A failed renewal is not retried; the next one replaces it.
/// </summary>
internal sealed class MovingLease(PresenceId id, Meta meta, TimeSpan duration, TimeSpan leaveGrace = default)
{
    public PresenceId Id { get; } = id;

    public Meta Meta { get; } = meta;

    public TimeSpan Duration { get; } = duration;

    /// <summary>Whether the lease was ended or abandoned, so that it must disappear.</summary>
    public bool IsEnded { get; private set; }

    /// <param name="settled">
    /// Called with the result, or with null if the shard crashed. Messages may still be in flight then. It is never called if the node
    /// stops.
    /// </param>
    public void RenewThrough(SimulatedNode node, Action<TrackStatus?>? settled = null) =>
        node.Forwarding.Write(
            [
                new WriteOperation.Track(Id, node.NextRef(), Meta, leaveGrace, OrUpdate: false, Duration)
                {
                    IsInvisible = node.Cluster.Workload.NextInvisibility(),
                },
            ],
            results => settled?.Invoke(results?[0].Status)
        );

    /// <summary>Ends the lease. On a holder that the request does not reach, the lease expires instead.</summary>
    /// <param name="answered">Called when all holders have responded or timed out. It is never called if the node stops.</param>
    public void EndThrough(SimulatedNode node, Action<TrackStatus>? answered = null)
    {
        IsEnded = true;
        node.Forwarding.Write([new WriteOperation.EndLease(Id)], results =>
        {
            if (results is [var ended])
                answered?.Invoke(ended.Status);
        });
    }

    /// <summary>Stops renewing the lease, so that it expires.</summary>
    public void Abandon() => IsEnded = true;

    public bool IsListedOn(SimulatedNode node) =>
        node.Shards.Count > 0 && node.ShardOf(Id.Topic).View.GetAllByKey(Id.Topic, Id.Key).Any(presence => presence.Owner == Id.Owner);

    /// <summary>Returns the node's current replica of the lease's shard. It changes with each shard crash.</summary>
    public ReplicaId ReplicaOn(SimulatedNode node) => node.ShardOf(Id.Topic).Core.Self;
}
