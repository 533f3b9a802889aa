namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Publishes what each batch of a shard changed. While a restarted shard recovers, publishing is held back, and readers keep the state from
/// before the restart. Releasing it replaces that state, with one diff per topic.
/// </summary>
internal sealed class ReaderPublication(PublishedState before)
{
    private readonly SortedDictionary<string, TopicView> _heldTopics = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, TopicView> _heldInvisibleTopics = new(StringComparer.Ordinal);
    private readonly SortedDictionary<ReplicaId, ulong> _heldContexts = [];
    private bool _isHeldBack;

    public void HoldBack() => _isHeldBack = true;

    public void Publish(ChangeBatch batch, List<ReplicationEffect> effects)
    {
        if (_isHeldBack)
        {
            foreach (var diff in batch.Diffs)
            {
                _heldTopics[diff.Topic] = diff.After;
            }

            foreach (var diff in batch.InvisibleDiffs)
            {
                _heldInvisibleTopics[diff.Topic] = diff.After;
            }
        }
        else if (!batch.IsEmpty)
        {
            effects.Add(new ReplicationEffect.Publish(batch));
        }
    }

    /// <param name="context">The sequence number up to which readers see all operations of the replica (one node's shard).</param>
    public void PublishProgress(ReplicaId replica, ulong context, List<ReplicationEffect> effects)
    {
        if (_isHeldBack)
        {
            _heldContexts[replica] = context;
        }
        else
        {
            effects.Add(new ReplicationEffect.PublishProgress(replica, context));
        }
    }

    public void ForgetProgress(ReplicaId replica, List<ReplicationEffect> effects)
    {
        if (_isHeldBack)
        {
            _heldContexts.Remove(replica);
        }
        else
        {
            effects.Add(new ReplicationEffect.ForgetProgress(replica));
        }
    }

    /// <param name="version">The current version of the readable state.</param>
    public void Release(ulong version, List<ReplicationEffect> effects)
    {
        _isHeldBack = false;
        var invisibleDiffs = DiffsBetween(before.InvisibleTopics, _heldInvisibleTopics, version);
        Publish(new ChangeBatch(version, DiffsBetween(before.Topics, _heldTopics, version)) { InvisibleDiffs = invisibleDiffs }, effects);
        foreach (var replica in before.Contexts.Select(entry => entry.Key).Order().Where(replica => !_heldContexts.ContainsKey(replica)))
        {
            ForgetProgress(replica, effects);
        }

        foreach (var (replica, context) in _heldContexts)
        {
            PublishProgress(replica, context, effects);
        }

        _heldTopics.Clear();
        _heldInvisibleTopics.Clear();
        _heldContexts.Clear();
    }

    private ImmutableArray<TopicDiff> DiffsBetween(
        IEnumerable<TopicView> published,
        SortedDictionary<string, TopicView> held,
        ulong version
    )
    {
        var old = new SortedDictionary<string, TopicView>(StringComparer.Ordinal);
        foreach (var topic in published)
        {
            old[topic.Topic] = topic;
        }

        var diffs = old
            .Keys.Union(held.Keys, StringComparer.Ordinal)
            .Order(StringComparer.Ordinal)
            .Select(topic =>
                TopicDiff.Between(
                    old.GetValueOrDefault(topic) ?? TopicView.Empty(topic, before.Version),
                    held.GetValueOrDefault(topic) ?? TopicView.Empty(topic, version)
                )
            );
        return [.. diffs];
    }
}
