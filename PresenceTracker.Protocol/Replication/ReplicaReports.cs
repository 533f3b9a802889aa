using PresenceTracker.Protocol.Gossip;

namespace PresenceTracker.Protocol.Replication;

/// <summary>Tells the gossip core and the readers which replicas a shard stores, and how much of each it has.</summary>
/// <remarks>
/// A replica is the data that one shard of one node writes in one epoch (until the shard restarts). Its context is the sequence number up
/// to which this node has applied all of its operations.
/// </remarks>
internal sealed class ReplicaReports(PresenceSet set, ReaderPublication publication, PublishedState before)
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
                NotifyReaders(new ReplicationEffect.ForgetProgress(gone), effects);
                NotifyGossip(new GossipInput.ReplicaRemoved(gone), effects);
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
            NotifyReaders(new ReplicationEffect.PublishProgress(replica, position.Context), effects);
            NotifyGossip(new GossipInput.ReplicaAdded(replica, position), effects);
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
            NotifyReaders(new ReplicationEffect.PublishProgress(replica, position.Context), effects);
            NotifyGossip(new GossipInput.ContextMoved(replica, position), effects);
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
        foreach (var replica in _reported.Keys)
        {
            NotifyGossip(new GossipInput.ReplicaRemoved(replica), effects);
        }

        _reported.Clear();
    }

    private void NotifyReaders(ReplicationEffect progress, List<ReplicationEffect> effects)
    {
        if (!publication.IsHeldBack)
            effects.Add(progress);
    }

    private static void NotifyGossip(GossipInput input, List<ReplicationEffect> effects) =>
        effects.Add(new ReplicationEffect.TellGossip(input));
}
