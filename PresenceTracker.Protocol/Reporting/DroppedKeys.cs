namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// The keys of one shard whose events were dropped after delivery failed. Their current state is resent until the receiver (a webhook or
/// event handler) accepts it.
/// </summary>
internal sealed class DroppedKeys
{
    // A key is given up after this many failed retries that contained no other key.
    private const int SolitaryFailuresMax = 10;

    private readonly LookupTable<(string Topic, string Key), int> _solitaryFailures = new();
    private readonly Queue<KeyEvent> _queue = new();
    private readonly LookupTable<(string Topic, string Key), bool> _queued = new();
    private MonotonicTime _retryAt;
    private int _batchMax = ReportingOptions.BatchMax;

    public long Bytes { get; private set; }

    public int Count => _queue.Count;

    /// <summary>How many events the next retry may have; 0 if none is due.</summary>
    public int DueAt(MonotonicTime now) => _queue.Count > 0 && now >= _retryAt ? _batchMax : 0;

    public void Add(KeyEvent dropped)
    {
        ref var isQueued = ref _queued.GetOrAddRef((dropped.Presence.Topic, dropped.Presence.Key));
        if (isQueued)
            return;

        isQueued = true;
        _queue.Enqueue(dropped);
        Bytes += dropped.Bytes;
    }

    public KeyEvent Take()
    {
        var dropped = _queue.Dequeue();
        _queued.Remove((dropped.Presence.Topic, dropped.Presence.Key));
        Bytes -= dropped.Bytes;
        return dropped;
    }

    /// <summary>Halves the next retry, so that one event which the receiver never accepts does not block the others.</summary>
    public void Rejected(int batchSize, MonotonicTime retryAt) => (_batchMax, _retryAt) = (Math.Max(1, batchSize / 2), retryAt);

    public void Accepted()
    {
        _batchMax = Math.Min(ReportingOptions.BatchMax, 2 * _batchMax);
        if (_queue.Count == 0)
            _solitaryFailures.Clear();
    }

    /// <summary>Records that a retry of this key alone has failed, although the receiver accepts other batches.</summary>
    /// <returns>Whether to give the key up.</returns>
    public bool FailedAlone(Presence presence) =>
        ++_solitaryFailures.GetOrAddRef((presence.Topic, presence.Key)) >= SolitaryFailuresMax
        && _solitaryFailures.Remove((presence.Topic, presence.Key));

    public void Clear()
    {
        _queue.Clear();
        _queued.Clear();
        _solitaryFailures.Clear();
        Bytes = 0;
    }
}
