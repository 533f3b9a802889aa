using PresenceTracker.Protocol.Gossip;

namespace PresenceTracker.Protocol.Replication;

/// <summary>Reports how much of each replica (what one shard of one node writes in one epoch, or run) this shard has received.</summary>
/// <remarks>
/// There are two recipients. Gossip gets the whole position, to compare with other nodes and fetch what is missing. Readers of the shard's
/// published state get only its context: the sequence number up to which all operations are applied. Only live replicas are reported, and
/// not those of nodes that are down or removed. While a crashed shard recovers (<c>rebuild</c>), only gossip is notified: readers keep
/// what the previous epoch published (<c>before</c>) until <see cref="PublishAll"/>.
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

    /// <summary>Call this after one replica has changed. Does nothing unless <see cref="ReportChanged"/> has reported it as live.</summary>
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

    /// <summary>Call this when the epoch ends. The contexts of readers stay, as they show how far the next epoch must catch up.</summary>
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
