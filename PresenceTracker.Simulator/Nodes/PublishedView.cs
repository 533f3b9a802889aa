namespace PresenceTracker.Simulator.Nodes;

/// <summary>What one shard has published for readers; outlives a crash of the shard, as <c>ShardView</c> does.</summary>
internal sealed class PublishedView
{
    private readonly SortedDictionary<string, TopicView> _topics = new(StringComparer.Ordinal);
    private readonly SortedDictionary<ReplicaId, ulong> _contexts = [];
    private ulong _version;

    public IEnumerable<TopicView> Topics => _topics.Values;

    public IReadOnlyDictionary<ReplicaId, ulong> Contexts => _contexts;

    /// <summary>The published state, from which a restarted shard begins its new epoch.</summary>
    public PublishedState State => new(_version, [.. _topics.Values], [.. _contexts]);

    public TopicView Topic(string topic) => _topics.GetValueOrDefault(topic) ?? TopicView.Empty(topic, _version);

    public void Publish(ChangeBatch batch)
    {
        foreach (var diff in batch.Diffs)
        {
            if (diff.After.MetaCount == 0)
            {
                _topics.Remove(diff.Topic);
            }
            else
            {
                _topics[diff.Topic] = diff.After;
            }
        }

        _version = batch.Version;
    }

    public void PublishContext(ReplicaId replica, ulong context) => _contexts[replica] = context;

    public void ForgetContext(ReplicaId replica) => _contexts.Remove(replica);
}
