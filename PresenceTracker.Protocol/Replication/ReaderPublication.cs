namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Publishes what each batch of a shard changed. While a restarted shard recovers, publishing is held back, and readers keep the state from
/// before the restart. Releasing it replaces that state, with one diff per topic.
/// </summary>
internal sealed class ReaderPublication(PublishedState before)
{
    private readonly SortedDictionary<string, TopicView> _heldTopics = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, TopicView> _heldInvisibleTopics = new(StringComparer.Ordinal);

    public bool IsHeldBack { get; private set; }

    public void HoldBack() => IsHeldBack = true;

    public void Publish(ChangeBatch batch, List<ReplicationEffect> effects)
    {
        if (IsHeldBack)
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

    /// <param name="version">The current version of the readable state.</param>
    public void Release(ulong version, List<ReplicationEffect> effects)
    {
        IsHeldBack = false;
        var invisibleDiffs = TakeDiffs(before.InvisibleTopics, _heldInvisibleTopics, version);
        Publish(new ChangeBatch(version, TakeDiffs(before.Topics, _heldTopics, version)) { InvisibleDiffs = invisibleDiffs }, effects);
    }

    private ImmutableArray<TopicDiff> TakeDiffs(IEnumerable<TopicView> published, SortedDictionary<string, TopicView> held, ulong version)
    {
        var old = published.ToLookup(view => view.Topic, StringComparer.Ordinal);
        foreach (var topic in old)
            held.TryAdd(topic.Key, TopicView.Empty(topic.Key, version));

        ImmutableArray<TopicDiff> diffs = [.. held.Values.Select(after => TopicDiff.Between(OldViewOf(after.Topic), after))];
        held.Clear();
        return diffs;

        TopicView OldViewOf(string topic) => old[topic].LastOrDefault() ?? TopicView.Empty(topic, before.Version);
    }
}
