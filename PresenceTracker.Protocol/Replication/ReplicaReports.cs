using PresenceTracker.Protocol.Gossip;

namespace PresenceTracker.Protocol.Replication;

/// <summary>Tells the gossip core and the readers which replicas a shard stores, and how much of each it has.</summary>
/// <remarks>
/// A replica is the data that one shard of one node writes in one epoch (until the shard restarts). Its context is the sequence number up
/// to which this node has applied all of its operations.
/// </remarks>
internal sealed class ReplicaReports(PresenceSet set, EpochRebuild rebuild, PublishedState before)
{
    private readonly SortedDictionary<ReplicaId, PullPosition> _reported = [];

    /// <summary>Call this after anything that may have added, hidden or removed replicas.</summary>
    public void ReportChanged(List<ReplicationEffect> effects)
    {
        var changed = set.Replicas.TakeChanged();
        if (changed.Count == 0)
        {
            return;
        }

        foreach (var gone in changed.Where(replica => !set.Replicas.IsLive(replica)))
        {
            if (_reported.Remove(gone))
            {
                Notify(new ReplicationEffect.ForgetProgress(gone), new GossipInput.ReplicaRemoved(gone), effects);
            }
        }

        foreach (var replica in changed.Where(set.Replicas.IsLive))
        {
            if (_reported.ContainsKey(replica))
            {
                Report(replica, effects);
                continue;
            }

            var position = set.PositionOf(replica)!.Value;
            _reported.Add(replica, position);
            Notify(
                new ReplicationEffect.PublishProgress(replica, position.Context),
                new GossipInput.ReplicaAdded(replica, position),
                effects
            );
        }
    }

    /// <summary>
    /// Call this after one replica has changed. It skips the replica of a node that is down or removed, because gossip does not compare
    /// such replicas.
    /// </summary>
    public void Report(ReplicaId replica, List<ReplicationEffect> effects)
    {
        if (_reported.TryGetValue(replica, out var reported) && set.PositionOf(replica) is { } position && position != reported)
        {
            _reported[replica] = position;
            Notify(
                new ReplicationEffect.PublishProgress(replica, position.Context),
                new GossipInput.ContextMoved(replica, position),
                effects
            );
        }
    }

    /// <summary>Replaces the contexts that readers have from the previous epoch, once this epoch has recovered.</summary>
    public void PublishAll(List<ReplicationEffect> effects)
    {
        var gone = before.Contexts.Select(entry => entry.Key).Where(replica => !_reported.ContainsKey(replica));
        effects.AddRange(gone.Order().Select(replica => new ReplicationEffect.ForgetProgress(replica)));
        effects.AddRange(_reported.Select(entry => new ReplicationEffect.PublishProgress(entry.Key, entry.Value.Context)));
    }

    /// <summary>
    /// Withdraws all replicas from the gossip when the epoch ends. The published contexts stay, because they show how far the restarted
    /// shard must catch up.
    /// </summary>
    public void Withdraw(List<ReplicationEffect> effects)
    {
        effects.AddRange(_reported.Keys.Select(replica => new ReplicationEffect.TellGossip(new GossipInput.ReplicaRemoved(replica))));
        _reported.Clear();
    }

    private void Notify(ReplicationEffect forReaders, GossipInput forGossip, List<ReplicationEffect> effects)
    {
        if (!rebuild.IsRunning)
            effects.Add(forReaders);
        effects.Add(new ReplicationEffect.TellGossip(forGossip));
    }
}
