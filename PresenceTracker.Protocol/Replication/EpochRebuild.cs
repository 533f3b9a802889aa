using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Tracks the recovery of a shard after a crash, which starts a new run (epoch). The shard must restore its local presences, learn which
/// nodes are up, and catch up with the remote state that readers saw before. Until then, readers keep the state of the previous epoch
/// (<c>before</c>), and writes wait, because they would miss earlier presences. The shard sets the three progress flags, and calls
/// <see cref="Finish"/> once <see cref="IsComplete"/> is true. It then applies the waiting writes.
/// </summary>
internal sealed class EpochRebuild(PresenceSet set, PublishedState before, ReplicationOptions options)
{
    // For each replica (what one epoch of one node's shard wrote), the sequence number (context) up to which this shard must catch up.
    private readonly SortedDictionary<ReplicaId, ulong> _targets = [];
    private readonly SortedDictionary<string, TopicView> _topics = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, TopicView> _invisibleTopics = new(StringComparer.Ordinal);
    private readonly Queue<ReplicationInput.Write> _waiting = [];
    private int _operationsWaiting;

    public bool IsRunning { get; private set; }

    /// <summary>Whether a write must wait, either for the rebuild or behind earlier writes that still wait.</summary>
    public bool MustWait => IsRunning || _waiting.Count > 0;

    public bool KnowsLiveNodes { get; set; }

    /// <summary>Whether the shard has restored all local presences. The timeout starts then.</summary>
    public bool IsReplayed { get; set; }

    public bool HasTimedOut { get; set; }

    /// <summary>Whether this epoch has everything that the previous epoch published, or the rebuild has timed out.</summary>
    public bool IsComplete => IsRunning && (HasTimedOut || (KnowsLiveNodes && IsReplayed && set.Replicas.LiveIds.All(HasReachedTarget)));

    public void Start()
    {
        IsRunning = true;
        foreach (var (replica, context) in before.Contexts)
        {
            _targets[replica] = context;
        }
    }

    /// <summary>
    /// Notes the current record of a node that is up. If its shard has restarted since readers saw it, the rebuild must also wait for the
    /// operations with which that shard restored its presences.
    /// </summary>
    public void OnNodeUp(NodeRecord node)
    {
        if (IsRunning && node.EpochOf(set.Self.Shard) is { Epoch: > 0 } epoch)
        {
            var replica = node.ReplicaOf(epoch.Shard);
            _targets[replica] = Math.Max(_targets.GetValueOrDefault(replica), epoch.CompleteAt);
        }
    }

    /// <returns>False if too many operations wait. A write that no caller would retry is always queued, and is not counted.</returns>
    public bool TryEnqueue(ReplicationInput.Write write)
    {
        if (write.MayBeRejected)
        {
            if (write.Operations.Length > options.WaitingOperationsMax - _operationsWaiting)
            {
                return false;
            }

            _operationsWaiting += write.Operations.Length;
        }

        _waiting.Enqueue(write);
        return true;
    }

    /// <summary>Keeps the batch's topic views for <see cref="Finish"/>, instead of publishing them.</summary>
    public void HoldBack(ChangeBatch batch)
    {
        foreach (var diff in batch.Diffs)
        {
            _topics[diff.Topic] = diff.After;
        }

        foreach (var diff in batch.InvisibleDiffs)
        {
            _invisibleTopics[diff.Topic] = diff.After;
        }
    }

    /// <returns>The batch that replaces the state of the previous epoch, with one diff per topic.</returns>
    public ChangeBatch Finish()
    {
        IsRunning = false;
        _targets.Clear();
        var invisibleDiffs = TakeDiffs(before.InvisibleTopics, _invisibleTopics);
        return new ChangeBatch(set.Listing.Version, TakeDiffs(before.Topics, _topics)) { InvisibleDiffs = invisibleDiffs };
    }

    /// <summary>Dequeues the waiting writes for one batch, so that other inputs do not wait for all of them.</summary>
    public List<ReplicationInput.Write> TakeNextWrites()
    {
        List<ReplicationInput.Write> writes = [];
        var left = options.WaitingOperationsPerBatch;
        while (left > 0 && _waiting.TryDequeue(out var write))
        {
            writes.Add(write);
            left -= Math.Max(1, write.Operations.Length);
            _operationsWaiting -= write.MayBeRejected ? write.Operations.Length : 0;
        }

        return writes;
    }

    private bool HasReachedTarget(ReplicaId replica) =>
        !_targets.TryGetValue(replica, out var target) || set.Replicas.Get(replica)!.HasAllSince(target);

    private ImmutableArray<TopicDiff> TakeDiffs(IEnumerable<TopicView> published, SortedDictionary<string, TopicView> held)
    {
        var old = published.ToLookup(view => view.Topic, StringComparer.Ordinal);
        foreach (var topic in old)
            held.TryAdd(topic.Key, TopicView.Empty(topic.Key, set.Listing.Version));

        ImmutableArray<TopicDiff> diffs = [.. held.Values.Select(after => TopicDiff.Between(OldViewOf(after.Topic), after))];
        held.Clear();
        return diffs;

        TopicView OldViewOf(string topic) => old[topic].LastOrDefault() ?? TopicView.Empty(topic, before.Version);
    }
}
