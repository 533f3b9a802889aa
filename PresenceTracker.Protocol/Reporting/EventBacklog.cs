namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Queues one shard's events for a webhook or handler. An entry is one event or, when memory is short, the net change between two views
/// (snapshots) of a topic. Views share memory with the live state, so a net change costs the same however many events it replaces.
/// </summary>
/// <param name="unstable">The latest events, which other nodes may not have seen. A stopping node publishes them for comparison.</param>
internal sealed class EventBacklog(UnstableReports unstable, WaitingEvents waiting)
{
    private const int NetChangeBytes = 200;

    private readonly LinkedList<Entry> _entries = [];
    private readonly LookupTable<string, LinkedListNode<Entry>> _coalescing = new();
    private MonotonicTime? _inFlightSince;

    /// <summary>The memory of the entries, without <see cref="Waiting"/>.</summary>
    public long Bytes { get; private set; }

    /// <summary>The events that have left the queue, but wait for a handler's retry. They count as in flight.</summary>
    public WaitingEvents Waiting => waiting;

    /// <summary>When the oldest undelivered event happened; null if all are delivered.</summary>
    public MonotonicTime? OldestSince => _inFlightSince ?? _entries.First?.Value.Since;

    /// <summary>How many events are queued. This computes every net change.</summary>
    public int CountEvents() => waiting.Count + _entries.Sum(entry => entry is NetChange change ? change.Remaining.Count : 1);

    public bool IsCoalescingAnyTopic => _coalescing.Count > 0;

    public bool IsCoalescing(string topic) => _coalescing.Contains(topic);

    public void Add(KeyEvent report, MonotonicTime since)
    {
        unstable.Add(report);
        Add(new Single(report) { Since = since });
    }

    /// <summary>Adds a join for every presence in the view. <c>at</c> is the time that the events carry, in Unix milliseconds.</summary>
    public void AddJoinsOfAll(TopicView topic, long at, MonotonicTime now)
    {
        // Later changes must follow the joins, so they must not be merged into a net change that is already queued.
        _coalescing.Remove(topic.Topic);
        Add(new NetChange(TopicView.Empty(topic.Topic), topic, at) { Since = now });
    }

    /// <summary>Merges the diff into its topic's net change. Later diffs must be merged too, while <see cref="IsCoalescing"/>.</summary>
    public void Coalesce(TopicDiff diff, KeyEvent[] events, long at, MonotonicTime now)
    {
        Array.ForEach(events, unstable.Add);
        if (!_coalescing.TryGet(diff.Topic, out var node))
            _coalescing[diff.Topic] = node = Add(new NetChange(diff.Before, diff.After, at) { Since = now });

        var change = (NetChange)node.Value;
        (change.After, change.At) = (diff.After, at);
        if (change.Before.MetaCount > 0 || change.After.MetaCount > 0)
            return;

        _coalescing.Remove(diff.Topic);
        Remove(node);
    }

    /// <summary>Call it before appending older events inherited from another node, so that <see cref="OldestSince"/> covers them.</summary>
    public void Backdate(MonotonicTime since)
    {
        if (_inFlightSince > since)
            _inFlightSince = since;
        foreach (var entry in _entries.Where(entry => entry.Since > since))
            entry.Since = since;
    }

    /// <summary>Removes the next batch, which counts as undelivered until <see cref="Complete"/>.</summary>
    /// <param name="withUniqueId">Gives an id to each event of a net change.</param>
    public List<KeyEvent> Take(Func<KeyEvent, KeyEvent> withUniqueId)
    {
        var batch = waiting.BeginBatch();
        var since = OldestSince;
        var countMax = batch.Count + ReportingOptions.BatchMax;
        while (waiting.MakeRoom() && batch.Count < countMax && _entries.First is { } node)
        {
            if (node.Value is NetChange change)
            {
                // Taking an event fixes the net change, so later diffs need a new entry. This one stays first until it has no events left.
                if (_coalescing.TryGet(change.Before.Topic, out var open) && open == node)
                    _coalescing.Remove(change.Before.Topic);
                if (change.Remaining.TryDequeue(out var next))
                {
                    unstable.Add(next);
                    waiting.Add(withUniqueId(next), batch);
                }

                if (change.Remaining.Count > 0)
                    continue;
            }
            else
            {
                waiting.Add(((Single)node.Value).Event, batch);
            }

            Remove(node);
        }

        if (batch.Count > 0)
            _inFlightSince = since;
        return batch;
    }

    /// <inheritdoc cref="WaitingEvents.Complete"/>
    public void Complete(IReadOnlyList<KeyEvent> postponed, IReadOnlyList<KeyEvent> dropped)
    {
        waiting.Complete(postponed, dropped);
        if (waiting.Count == 0)
            _inFlightSince = null;
    }

    private LinkedListNode<Entry> Add(Entry entry)
    {
        Bytes += entry.Bytes;
        return _entries.AddLast(entry);
    }

    private void Remove(LinkedListNode<Entry> node)
    {
        Bytes -= node.Value.Bytes;
        _entries.Remove(node);
    }

    private abstract class Entry(int bytes)
    {
        public int Bytes { get; } = bytes;

        public MonotonicTime Since { get; set; }
    }

    private sealed class Single(KeyEvent report) : Entry(report.Bytes)
    {
        public KeyEvent Event { get; } = report;
    }

    private sealed class NetChange(TopicView before, TopicView after, long at) : Entry(NetChangeBytes)
    {
        public TopicView Before { get; } = before;

        public TopicView After { get; set; } = after;

        public long At { get; set; } = at;

        /// <summary>The events that have not been taken yet. <see cref="After"/> must not change once this was read.</summary>
        public Queue<KeyEvent> Remaining => field ??= new Queue<KeyEvent>(KeyEvent.Of(TopicDiff.Between(Before, After), At));
    }
}
