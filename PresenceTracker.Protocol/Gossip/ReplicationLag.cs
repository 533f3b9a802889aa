namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Tracks the replicas for which peers have reported more operations than this node has applied: how many are missing, and since when.
/// </summary>
/// <remarks>
/// A replica is the data that one run of one shard on one node writes. A context is the sequence number up to which a node has applied all
/// of a replica's operations.
/// </remarks>
internal sealed class ReplicationLag(ContextTable contexts)
{
    private readonly SortedDictionary<ReplicaId, Missing> _missing = [];

    /// <summary>Records that some node has reached that context of the replica. The replica must not be this node's own.</summary>
    public void OnReported(ReplicaId replica, ulong context, MonotonicTime now)
    {
        if (contexts.PositionOf(replica) is not { } position || context <= position.Context)
        {
            return;
        }

        var known = _missing.GetValueOrDefault(replica, new Missing(context, context, now));
        _missing[replica] = known with { Reported = Math.Max(context, known.Reported) };
    }

    /// <summary>The highest context that a peer has reported, or 0 if nothing is known to be missing.</summary>
    public ulong HighestReported(ReplicaId replica) => _missing.TryGetValue(replica, out var missing) ? missing.Reported : 0;

    /// <summary>Records that a shard has applied operations of the replica.</summary>
    public void OnApplied(ReplicaId replica, ulong context, MonotonicTime now)
    {
        if (!_missing.TryGetValue(replica, out var known))
        {
            return;
        }

        if (context >= known.Reported)
        {
            _missing.Remove(replica);
        }
        else if (context >= known.Awaited)
        {
            // Under steady load something is always in flight. So restart the clock once the awaited operations have arrived.
            _missing[replica] = new Missing(known.Reported, known.Reported, now);
        }
    }

    public void Remove(ReplicaId replica) => _missing.Remove(replica);

    /// <summary>Returns the lag for each node that has unapplied operations. Costs O(lagging replicas).</summary>
    public SortedDictionary<NodeId, (ulong Operations, TimeSpan Behind)> ByNode(MonotonicTime now)
    {
        var lags = new SortedDictionary<NodeId, (ulong Operations, TimeSpan Behind)>();
        foreach (var (replica, missing) in _missing)
        {
            var (operations, behind) = lags.GetValueOrDefault(replica.Node);
            var age = now - missing.Since;
            lags[replica.Node] = (operations + missing.Reported - contexts.PositionOf(replica)!.Value.Context, age > behind ? age : behind);
        }

        return lags;
    }

    /// <param name="Reported">The highest context that a peer has reported.</param>
    /// <param name="Awaited">The highest reported context at the time <paramref name="Since"/>.</param>
    private readonly record struct Missing(ulong Reported, ulong Awaited, MonotonicTime Since);
}
