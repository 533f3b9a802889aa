using System.Runtime.InteropServices;

namespace PresenceTracker.Protocol.Replication;

/// <summary>Holds an immutable view of each of a shard's topics, and collects a batch of changes into new views and diffs.</summary>
internal sealed class TopicTable
{
    // Few batches change more topics than this, or have more events in one topic. Memory beyond this limit is not kept for reuse.
    private const int PooledMax = 1_000;

    // The event list capacity that is kept for reuse. A batch's first topic keeps PooledMax, because a busy topic often fills a batch.
    private const int PooledEventsMax = 16;

    // A TopicView, or a TopicBatch while this batch changes the topic. One table, because each lookup hashes the name again.
    // A batch of the initial synchronization changes many topics, so they are found by hash. MemberNames has the measured gain.
    private readonly LookupTable<string, object> _topics = new();

    // The first _batchCount items are this batch's topics, in the order of their first change. The rest are spares from earlier batches.
    // Tree nodes marked with _editToken were created in this batch, so no reader has them yet and they may be changed in place.
    private readonly List<TopicBatch> _batches = [];
    private int _batchCount;
    private object _editToken = new();

    public bool HasChanges => _batchCount > 0;

    /// <summary>The presences of a key in a topic, this batch's changes included.</summary>
    public KeyPresences GetByKey(string topic, string key) =>
        !_topics.TryGet(topic, out var known) ? default
        : known is TopicBatch batch ? batch.Topic.GetByKey(key)
        : ((TopicView)known).GetByKey(key);

    /// <summary>Ends the batch, and returns a diff for each topic that it changed.</summary>
    public ImmutableArray<TopicDiff> CompleteBatch(ulong version)
    {
        if (!HasChanges)
            return [];

        var diffs = new TopicDiff[_batchCount];
        for (var i = 0; i < diffs.Length; i++)
        {
            var diff = diffs[i] = _batches[i].Complete(version);
            if (diff.After.MetaCount == 0)
            {
                _topics.Remove(diff.Topic);
            }
            else
            {
                _topics[diff.Topic] = diff.After;
            }
        }

        _batchCount = 0;
        _editToken = new object();
        if (_batches.Count > PooledMax)
            _batches.RemoveRange(PooledMax, _batches.Count - PooledMax);
        return ImmutableCollectionsMarshal.AsImmutableArray(diffs);
    }

    /// <param name="version">The version of the empty view from which a new topic starts.</param>
    public TopicBatch BatchOf(string topic, ulong version)
    {
        ref var known = ref _topics.GetOrAddRef(topic);
        if (known is TopicBatch existing)
            return existing;

        if (_batchCount == _batches.Count)
            _batches.Add(new TopicBatch(_batchCount == 0 ? PooledMax : PooledEventsMax));
        var batch = _batches[_batchCount++];
        batch.Begin((TopicView?)known ?? TopicView.Empty(topic, version), _editToken);
        known = batch;
        return batch;
    }

    /// <summary>The changes of one batch in one topic. Later batches reuse the object.</summary>
    public sealed class TopicBatch(int pooledEventsMax)
    {
        private static readonly TopicView EmptyView = TopicView.Empty("");

        private TopicView _before = EmptyView;

        public TopicEditor Topic { get; } = new();

        public List<PresenceEvent> Events { get; } = new(1);

        /// <summary>Presences that replaced identical-looking ones, as after a shard restart, without an event. Usually null.</summary>
        public List<Presence>? Exchanged { get; set; }

        /// <inheritdoc cref="TopicDiff.Moves"/>
        public List<LeaseMove>? Moves { get; set; }

        public void Begin(TopicView before, object? editToken)
        {
            _before = before;
            Topic.Begin(before, editToken);
        }

        public TopicDiff Complete(ulong version)
        {
            var diff = new TopicDiff(_before, Topic.Complete(version), [.. Events])
            {
                Exchanged = Exchanged is null ? [] : [.. Exchanged],
                Moves = Moves is null ? [] : [.. Moves],
            };
            Begin(EmptyView, editToken: null);
            (Exchanged, Moves) = (null, null);
            Events.Clear();
            if (Events.Capacity > pooledEventsMax)
                Events.Capacity = 0;
            return diff;
        }
    }
}
