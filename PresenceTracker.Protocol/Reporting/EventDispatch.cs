namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Queues this node's events (reports) for a webhook or event handler (the receiver). Each shard has a lane, which sends one batch at a
/// time: a due retry, or else the next events of its queue (backlog). A batch that fails is dropped, and only its keys (users) are kept.
/// A retry sends the current state of those keys instead of the old events. Each failure halves the next retry, to isolate a bad key.
/// </summary>
internal sealed class EventDispatch
{
    private readonly ReportingOptions _options;
    private readonly ulong _process;
    private readonly UnstableReports _unstable;
    private readonly Lane[] _lanes;
    private long _lastId;

    /// <param name="unstable">The latest events. A stopping node publishes them, so that other nodes find what they missed.</param>
    public EventDispatch(ReportingOptions options, ulong process, UnstableReports unstable)
    {
        (_options, _process, _unstable) = (options, process, unstable);
        _lanes = [.. Enumerable.Range(0, options.ShardCount).Select(_ => new Lane(new EventBacklog(unstable, new(IsOverLimit))))];

        // The process id stays the same when reporting restarts after an exception, so each run needs its own range of ids.
        _lastId = (long)options.Restarts << 40;

        bool IsOverLimit(WaitingEvents _) => WaitingBytes >= options.WaitingBytesMax;
    }

    public long Bytes => _lanes.Sum(lane => lane.Backlog.Bytes + lane.Backlog.Waiting.Bytes);

    /// <summary>The part of <see cref="Bytes"/> that waits for a handler's retries.</summary>
    public long WaitingBytes => _lanes.Sum(lane => lane.Backlog.Waiting.Bytes);

    public bool IsFull => Bytes >= _options.BytesMax;

    public bool IsCoalescing => _lanes.Any(lane => lane.Backlog.IsCoalescingAnyTopic);

    public bool HasDroppedKeys => _lanes.Any(lane => lane.Dropped.Count > 0 || lane.InFlight is { IsRetry: true });

    public MonotonicTime? OldestSince => _lanes.Min(lane => lane.Backlog.OldestSince);

    public int CountEvents() =>
        _lanes.Sum(lane => lane.Backlog.CountEvents() + (lane.InFlight is { IsRetry: false } sent ? sent.Events.Count : 0));

    /// <summary>Whether a diff's events fit. If not, the caller coalesces the topic: it merges its diffs into one net change.</summary>
    /// <remarks>A diff can be as large as its topic, for example when a node fails.</remarks>
    public bool Accepts(List<KeyEvent> reports) =>
        reports.Count == 0 || (!IsFull && reports.Sum(report => (long)report.Bytes) <= _options.BytesMax);

    public IReadOnlyList<KeyEvent> InFlightOf(int shard) => _lanes[shard].InFlight?.Events ?? [];

    public EventBacklog BacklogOf(string topic) => _lanes[StableHash.ShardOf(topic, _lanes.Length)].Backlog;

    /// <summary>Extends the default id, which all nodes derive alike, so that the receiver cannot skip the event as a duplicate.</summary>
    public KeyEvent WithUniqueId(KeyEvent report) =>
        report with
        {
            Change = report.Change with { Id = $"{(report.Change with { Id = null! }).Id}-{_process:x}-{++_lastId:x}" },
            HasUniqueId = true,
        };

    /// <summary>Call it before appending older events taken over from another node, so that <c>OldestSince</c> covers them.</summary>
    public void Backdate(MonotonicTime since) => Array.ForEach(_lanes, lane => lane.Backlog.Backdate(since));

    /// <summary>Sends the next batch of each idle shard.</summary>
    /// <param name="stateOf">Builds the retry for a dropped event: its key's current presences, as events. Null suspends retries.</param>
    public void Send(MonotonicTime now, Func<KeyEvent, IEnumerable<KeyEvent>>? stateOf, List<ReportingEffect> effects)
    {
        for (var shard = 0; shard < _lanes.Length; shard++)
        {
            var lane = _lanes[shard];
            if (lane.InFlight is not null)
                continue;

            var retry = stateOf is null ? null : TakeRetry(lane, now, stateOf);
            retry?.ForEach(_unstable.Add);
            var events = retry ?? (lane.Backlog.OldestSince is null ? null : lane.Backlog.Take(WithUniqueId));
            if (events is { Count: > 0 })
                effects.Add(lane.InFlight = new ReportingEffect.Send(shard, events, IsRetry: retry is not null));
            if (lane.Backlog.Waiting.TakeMergedCount() is > 0 and var merged)
                effects.Add(new ReportingEffect.Coalesced(merged));
        }
    }

    /// <returns>False if the batch failed and the dropped keys now exceed the size limit. They are then all forgotten.</returns>
    public bool Complete(ReportingInput.BatchCompleted completed, MonotonicTime now, List<ReportingEffect> effects)
    {
        var lane = _lanes[completed.Shard];
        var batch = lane.InFlight ?? throw new InvariantViolationException($"Shard {completed.Shard} has no batch in flight.");
        lane.InFlight = null;
        if (!batch.IsRetry)
            lane.Backlog.Complete(completed.Postponed, completed.IsDelivered ? [] : completed.Dropped ?? batch.Events);
        if (completed.Postponed.Count == batch.Events.Count)
            return true;

        if (completed.IsDelivered)
        {
            if (batch.IsRetry)
                lane.Dropped.Accepted();
            Array.ForEach(_lanes, other => other.HasReceiverWorked = true);
            return true;
        }

        batch = batch with { Events = completed.Dropped ?? batch.Events };

        // Give up a key whose retries keep failing on their own while the receiver accepts other batches: that key is the cause.
        var first = batch.Events[0].Presence;
        var isAlone = batch.IsRetry && batch.Events.All(report => report.Presence.Topic == first.Topic && report.Presence.Key == first.Key);
        var isAbandoned = isAlone && lane.HasReceiverWorked && lane.Dropped.FailedAlone(first);
        lane.HasReceiverWorked = false;
        if (isAbandoned)
        {
            effects.Add(new ReportingEffect.KeyAbandoned(first.Topic, first.Key));
            return true;
        }

        foreach (var dropped in batch.Events)
            lane.Dropped.Add(dropped);
        lane.Dropped.Rejected(batch.Events.Count, now + ReportingOptions.RetryInterval);
        if (_lanes.Sum(other => other.Dropped.Bytes) <= _options.BytesMax)
            return true;

        Array.ForEach(_lanes, other => other.Dropped.Clear());
        return false;
    }

    private static List<KeyEvent>? TakeRetry(Lane lane, MonotonicTime now, Func<KeyEvent, IEnumerable<KeyEvent>> stateOf)
    {
        var countMax = lane.Dropped.DueAt(now);
        if (countMax == 0)
            return null;

        List<KeyEvent> events = [];
        for (var keys = Math.Min(lane.Dropped.Count, countMax); keys > 0 && events.Count < countMax; keys--)
        {
            // Postpone the key while its topic's diffs are being merged into one net change. That net change compares only the first and
            // the last state, so it would not undo a state that was reported in between.
            var dropped = lane.Dropped.Take();
            if (lane.Backlog.IsCoalescing(dropped.Presence.Topic))
                lane.Dropped.Add(dropped);
            else
                events.AddRange(stateOf(dropped).Take(ReportingOptions.BatchMax - events.Count));
        }

        return events.Count > 0 ? events : null;
    }

    private sealed class Lane(EventBacklog backlog)
    {
        public EventBacklog Backlog { get; } = backlog;

        public DroppedKeys Dropped { get; } = new();

        public ReportingEffect.Send? InFlight { get; set; }

        /// <summary>Whether the receiver has accepted any batch since this lane's last failure.</summary>
        public bool HasReceiverWorked { get; set; }
    }
}
