using System.Runtime.InteropServices;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// The state that readers of a shard see: a view for each topic. It changes step by step within a batch, and is published when the batch
/// ends. Each change records its own event, so a diff never comes from comparing views.
/// </summary>
internal sealed class ReadableState(ulong version)
{
    // Few batches change more topics than this, or have more events in one topic. Memory beyond this limit is not kept for reuse.
    private const int PooledMax = 1_000;

    // The event list capacity that is kept for reuse. The first topic of a batch keeps up to PooledMax instead, because a busy topic often
    // fills a whole batch.
    private const int PooledEventsMax = 16;

    // A TopicView, or a TopicBatch while this batch changes the topic. One table, because each lookup hashes the name again.
    private readonly LookupTable<string, object> _topics = new();

    // First the topics of this batch, in the order of their first change, then spare objects from earlier batches. So most batches need
    // no new ones.
    private readonly List<TopicBatch> _batches = [];
    private int _batchCount;
    private object _editToken = new();

    public ulong Version { get; private set; } = version;

    /// <summary>The presences of a key in a topic, this batch's changes included.</summary>
    public KeyPresences GetByKey(string topic, string key) =>
        !_topics.TryGet(topic, out var known) ? default
        : known is TopicBatch batch ? batch.Topic.GetByKey(key)
        : ((TopicView)known).GetByKey(key);

    public void Join(Presence presence)
    {
        var batch = BatchOf(presence.Topic);
        batch.Topic.Add(presence);
        batch.Events.Add(PresenceEvent.Joined(presence));
    }

    /// <param name="text">The reason text for <see cref="LeaveReason.Removed"/>.</param>
    public void Leave(Presence presence, LeaveReason reason, string? text = null)
    {
        var batch = BatchOf(presence.Topic);
        batch.Topic.Remove(presence);
        batch.Events.Add(PresenceEvent.Left(presence, reason) with { ReasonText = text });
    }

    /// <summary>
    /// Replaces a presence in one step, so that no reader sees a gap. There is no event if both presences look the same to readers.
    /// </summary>
    public void Exchange(Presence previous, Presence presence)
    {
        var batch = BatchOf(presence.Topic);
        batch.Topic.Remove(previous);
        batch.Topic.Add(presence);
        if (presence.LooksSameToReaders(previous))
        {
            (batch.Exchanged ??= []).Add(presence);
        }
        else
        {
            batch.Events.Add(PresenceEvent.Updated(previous, presence));
        }
    }

    public ChangeBatch CompleteBatch()
    {
        if (_batchCount == 0)
        {
            return new ChangeBatch(Version, []);
        }

        Version++;
        var diffs = new TopicDiff[_batchCount];
        for (var i = 0; i < diffs.Length; i++)
        {
            var diff = diffs[i] = _batches[i].Complete(Version);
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
        return new ChangeBatch(Version, ImmutableCollectionsMarshal.AsImmutableArray(diffs));
    }

    private TopicBatch BatchOf(string topic)
    {
        ref var known = ref _topics.GetOrAddRef(topic);
        if (known is TopicBatch existing)
            return existing;

        if (_batchCount == _batches.Count)
            _batches.Add(new TopicBatch(_batchCount == 0 ? PooledMax : PooledEventsMax));
        var batch = _batches[_batchCount++];
        batch.Begin((TopicView?)known ?? TopicView.Empty(topic, Version), _editToken);
        known = batch;
        return batch;
    }

    /// <summary>The changes of one batch in one topic. Later batches reuse the object.</summary>
    private sealed class TopicBatch(int pooledEventsMax)
    {
        private static readonly TopicView EmptyView = TopicView.Empty("");

        private TopicView _before = EmptyView;

        public TopicEditor Topic { get; } = new();

        public List<PresenceEvent> Events { get; } = new(1);

        /// <summary>The presences that replaced an identical-looking one without an event. Usually null.</summary>
        public List<Presence>? Exchanged { get; set; }

        public void Begin(TopicView before, object? editToken)
        {
            _before = before;
            Topic.Begin(before, editToken);
        }

        public TopicDiff Complete(ulong version)
        {
            var diff = new TopicDiff(_before, Topic.Complete(version), [.. Events]) { Exchanged = Exchanged is null ? [] : [.. Exchanged] };
            Begin(EmptyView, editToken: null);
            Exchanged = null;
            Events.Clear();
            if (Events.Capacity > pooledEventsMax)
                Events.Capacity = 0;
            return diff;
        }
    }
}
