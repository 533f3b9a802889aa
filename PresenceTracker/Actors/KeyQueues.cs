using PresenceTracker.Threading;

namespace PresenceTracker.Actors;

/// <summary>
/// Lets a write that takes several requests lock its key in a topic. Later writes to that key wait, and are sent in call order.
/// Other keys are not delayed. Thread-safe.
/// </summary>
/// <remarks>Waiting writes are sent under this class's lock, so their callbacks must only put a message into a mailbox.</remarks>
/// <param name="waitingMax">The most writes that wait for all keys together.</param>
/// <param name="reject">Returns the error for a further write.</param>
internal sealed class KeyQueues(int waitingMax, Func<Exception> reject)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Topic, string Key), KeyQueue> _byKey = [];
    private readonly Dictionary<string, HashSet<KeyQueue>> _byOwner = new(StringComparer.Ordinal);
    private int _waitingCount;
    private volatile bool _hasLocks;

    /// <summary>Whether any key is locked. It keeps the writes of most applications away from this class's lock.</summary>
    public bool HasLocks => _hasLocks;

    /// <summary>Whether the key is locked, and this owner has written to it since it was last free.</summary>
    public bool HasWritesOf(PresenceId id)
    {
        lock (_gate)
            return QueueOf(id)?.Owners.Contains(id.Owner) == true;
    }

    /// <summary>Sends a batch in one piece. If one of its keys is locked, it locks all of them until it can be sent.</summary>
    public async Task<T> SendTogetherAsync<T>(IEnumerable<PresenceId> ids, Func<Task<T>> send)
    {
        List<Task<Action>> locks = [];
        lock (_gate)
        {
            // All at one instant, so that two batches cannot wait for each other.
            if (_hasLocks && ids.Any(id => QueueOf(id) is not null))
            {
                if (_waitingCount >= waitingMax)
                    throw reject();

                locks.AddRange(ids.DistinctBy(id => (id.Topic, id.Key)).Select(EnqueueLock));
                foreach (var id in ids)
                    AddOwner(QueueOf(id)!, id.Owner);
            }
        }

        var unlocks = await Task.WhenAll(locks).ConfigureAwait(false);
        var sent = send();
        Array.ForEach(unlocks, unlock => unlock());
        return await sent.ConfigureAwait(false);

        Task<Action> EnqueueLock(PresenceId id) =>
            QueueOf(id) is { } locked ? Enqueue(locked, () => Task.FromResult(Acquire(locked))) : LockAsync(id);
    }

    /// <summary>Locks the key after its earlier writes have been sent.</summary>
    /// <returns>The action that unlocks it. Only its first call has an effect.</returns>
    public Task<Action> LockAsync(PresenceId id)
    {
        lock (_gate)
        {
            if (QueueOf(id) is { } locked)
                return SendAsync(id, () => Task.FromResult(Acquire(locked)));

            var queue = _byKey[(id.Topic, id.Key)] = new KeyQueue(id.Topic, id.Key);
            _hasLocks = true;
            AddOwner(queue, id.Owner);
            return Task.FromResult(Acquire(queue));
        }
    }

    /// <summary>Sends a write at once if its key is free, and otherwise after the earlier ones.</summary>
    public Task<T> SendAsync<T>(PresenceId id, Func<Task<T>> send)
    {
        lock (_gate)
        {
            if (QueueOf(id) is not { } queue)
                return send();
            if (_waitingCount >= waitingMax)
                return Task.FromException<T>(reject());

            AddOwner(queue, id.Owner);
            return Enqueue(queue, send);
        }
    }

    /// <summary>Queues the end of a presence for each locked key that the owner has written to. It is never rejected.</summary>
    public Dictionary<PresenceId, Task<T>> EnqueueCleanup<T>(string owner, Func<PresenceId, Task<T>> send)
    {
        Dictionary<PresenceId, Task<T>> cleanups = [];
        lock (_gate)
        {
            foreach (var queue in _byOwner.GetValueOrDefault(owner) ?? [])
            {
                var id = new PresenceId(queue.Topic, queue.Key, owner);
                cleanups[id] = Enqueue(queue, () => send(id));
            }
        }

        return cleanups;
    }

    /// <summary>Completes when the writes that are now waiting have been sent.</summary>
    public Task FlushAsync()
    {
        lock (_gate)
            return Task.WhenAll(_byKey.Values.Select(queue => Enqueue(queue, () => Task.FromResult(true))));
    }

    private KeyQueue? QueueOf(PresenceId id) => _byKey.GetValueOrDefault((id.Topic, id.Key));

    private void AddOwner(KeyQueue queue, string owner)
    {
        if (!_byOwner.TryGetValue(owner, out var queues))
            _byOwner[owner] = queues = [];
        queues.Add(queue);
        queue.Owners.Add(owner);
    }

    private Task<T> Enqueue<T>(KeyQueue queue, Func<Task<T>> send)
    {
        var deferred = new DeferredCall<T>(send);
        queue.Waiting.Enqueue(deferred.Start);
        _waitingCount++;
        return deferred.Result;
    }

    private Action Acquire(KeyQueue queue)
    {
        var holder = queue.Holder = new object();
        return () => Release(queue, holder);
    }

    private void Release(KeyQueue queue, object holder)
    {
        lock (_gate)
        {
            if (queue.Holder != holder)
                return;

            queue.Holder = null;
            while (queue.Waiting.TryDequeue(out var start))
            {
                _waitingCount--;
                start();
                if (queue.Holder is not null)
                    return; // That write has locked the key again.
            }

            foreach (var owner in queue.Owners)
            {
                if (_byOwner[owner].Remove(queue) && _byOwner[owner].Count == 0)
                    _byOwner.Remove(owner);
            }

            _byKey.Remove((queue.Topic, queue.Key));
            _hasLocks = _byKey.Count > 0;
        }
    }

    private sealed class KeyQueue(string topic, string key)
    {
        public string Topic => topic;

        public string Key => key;

        public Queue<Action> Waiting { get; } = [];

        public HashSet<string> Owners { get; } = new(StringComparer.Ordinal);

        public object? Holder { get; set; }
    }
}
