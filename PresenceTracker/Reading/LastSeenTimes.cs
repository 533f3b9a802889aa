using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Reading;

/// <summary>
/// The times at which keys were last online. Shards write them, <c>LastSeenActor</c> replicates them, and any thread reads them. Shards
/// record a leave before they publish it, so a reader never finds a key offline without its time. Thread-safe; the lock is never held
/// across a wait. It only guards <see cref="LastSeenPart"/>, the state machine that holds the table and exchanges it with other nodes, and
/// the backlog of rows that wait to be written to the store (a database), if there is one. A key is usually a user id.
/// </summary>
internal sealed class LastSeenTimes
{
    // Enough for 5,000 leaves per second during an outage of 100 s.
    private const int BacklogKeysMax = 500_000;

    private static readonly TimeSpan StoreRetention = TimeSpan.FromDays(365);

    private readonly Lock _gate = new();
    private readonly LastSeenOptions _options = new();
    private readonly INodeContext _runtime;
    private readonly TimeSpan? _retention;
    private readonly LastSeenBacklog? _backlog;
    private readonly LastSeenPart _part;

    /// <param name="retention">Null for the default, which depends on whether there is a store.</param>
    public LastSeenTimes(INodeContext runtime, TimeSpan? retention, ITrackerStore? store)
    {
        _runtime = runtime;
        _retention = retention ?? (store is null ? null : StoreRetention);
        _backlog = store is null ? null : new LastSeenBacklog(BacklogKeysMax, store.IsShared);
        _part = new LastSeenPart(_options, runtime.StartedAs, () => Now, _backlog);
    }

    /// <summary>Completes when this node has the times that other nodes knew at its start, or has stopped waiting for them.</summary>
    public TaskCompletionSource Loaded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completed by <c>LastSeenActor</c> when this stopping node has passed its times on, or has given up.</summary>
    public TaskCompletionSource HandedOver { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public int KeyCount
    {
        get
        {
            lock (_gate)
                return _part.KeyCount;
        }
    }

    /// <summary>The numbers of rows that wait for the store, and that were dropped.</summary>
    public (int Count, long DroppedCount) Backlog
    {
        get
        {
            lock (_gate)
                return (_backlog?.Count ?? 0, _backlog?.DroppedCount ?? 0);
        }
    }

    /// <summary>The start of the retention period, in UTC ticks.</summary>
    public long RetainedSince => Math.Max(1, Now - _retention?.Ticks ?? 0);

    private long Now => _runtime.Clock.GetUtcNow().UtcTicks;

    /// <param name="stored">The store's time in UTC ticks, which is used if memory has no record; 0 for none.</param>
    /// <returns>Null if the key is unknown.</returns>
    public DateTimeOffset? Find(string key, long stored = 0)
    {
        long at;
        lock (_gate)
            at = _part.Find(key) ?? (_part.IsErased(key) ? 0 : stored);
        return at >= RetainedSince ? new DateTimeOffset(at, TimeSpan.Zero) : null;
    }

    /// <summary>Records a shard's changes. A store also gets the joins, to date this node's users if the node crashes.</summary>
    public void Record(ChangeBatch batch)
    {
        var leaves = batch.LeavesForLastSeen();
        if (leaves is null && _backlog is null)
            return;

        bool needsFlush;
        lock (_gate)
        {
            needsFlush = leaves is not null && _part.Record(leaves, batch.TimedOut);
            foreach (var diff in batch.Diffs)
            {
                if (diff.Topic is not (ReservedTopics.Bans or ReservedTopics.Handlers))
                    _part.RecordOnline(diff);
            }
        }

        if (needsFlush)
            RequestFlush();
    }

    /// <summary>Forgets the key's time on all nodes. Returns false if the store's backlog has no room for the change.</summary>
    public bool Erase(string key)
    {
        lock (_gate)
        {
            var dropped = _backlog?.DroppedCount;
            if (_part.Erase(key))
                RequestFlush();
            return dropped == _backlog?.DroppedCount;
        }
    }

    /// <summary>Merges the most recent rows of the store. It locks for each row, so that shards and readers are not delayed.</summary>
    public void Load(List<StoredLastSeen> rows)
    {
        // At most KeysMin offline rows are loaded, so the store may have older ones. Reads ask the store only for keys that memory lacks,
        // so memory must reject a peer's possibly outdated time from before the oldest loaded row. Rank is the time that orders rows.
        var offline = rows.Where(row => !row.IsOnline).Select(row => row.Rank).ToList();
        if (offline.Count >= _options.KeysMin)
        {
            lock (_gate)
                _part.ForgetBefore(offline.Min());
        }

        foreach (var row in rows)
        {
            lock (_gate)
            {
                if (_part.Load(row.Key, new LastSeenValue(row.Rank, row.At)))
                    RequestFlush();
            }
        }
    }

    /// <inheritdoc cref="LastSeenBacklog.Take"/>
    public List<StoredLastSeen> TakeUnstored(int count)
    {
        List<LastSeenWrite> writes;
        lock (_gate)
            writes = _backlog!.Take(count, Now);
        return writes.ConvertAll(write => new StoredLastSeen(write.Key, write.Value.Rank, write.Value.At, write.IsOnline));
    }

    /// <inheritdoc cref="LastSeenBacklog.Complete"/>
    public void CompleteWrite(bool isStored)
    {
        lock (_gate)
            _backlog!.Complete(isStored);
    }

    /// <summary>Before this node stops, sends its times to its gossip peers. Waits until they have them, or times out.</summary>
    public async Task HandOverAsync(IActorRef supervisor)
    {
        supervisor.Tell(new CoordinatorMessage.HandoverRequested(), ActorRefs.NoSender);

        // LastSeenPart has its own deadline, but the actor system's clock may be one that a test has stopped.
        var timeout = _options.HandoverTimeout + _options.FlushInterval;
        Task ended = Task.WhenAny(HandedOver.Task, _runtime.Terminated).WaitAsync(timeout, _runtime.SystemClock);
        await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Passes a message or timer of <c>LastSeenActor</c> to the state machine, which responds through the context.</summary>
    public void Receive(object message, IPartContext context)
    {
        lock (_gate)
            _part.Receive(message, context);
    }

    // Asks the actor to send new times to the other nodes. The part's write methods return true if no such flush is scheduled yet.
    private void RequestFlush() => _runtime.TellUnlessTerminated(Part.LastSeen, new LeavesRecorded());
}
