using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// Holds a shard's write requests until they are answered. They go in batches to its state machine (the core), which answers each by its
/// number (token). The results are collected for <see cref="OwnersPart"/>, which keeps track of each connection's or actor's presences.
/// </summary>
internal sealed class ShardRequests
{
    // A batch is full once it has this many operations; its last request may take it above the limit. A longer batch would delay
    // everything else and save little.
    private const int OperationsMax = 256;

    // A key with more presences in one topic is shared by many users. A join there must not cost a visit to each of them.
    private const int SameKeyMax = 100;

    private readonly LookupTable<ulong, ShardRequest> _pending = new();
    private readonly Func<PresenceId, IEnumerable<Presence>> _withKey;
    private readonly PendingCleanups _cleanups;
    private readonly List<ReplicationInput.Write> _batch = [];
    private readonly List<OwnerChange> _changes = [];
    private int _operations;
    private ulong _firstToken = 1;
    private ulong _lastToken;

    /// <param name="withKey">Returns the listed presences with the topic and key of this id.</param>
    public ShardRequests(Func<PresenceId, IEnumerable<Presence>> withKey) => (_withKey, _cleanups) = (withKey, new(OwnersOfKey));

    public bool IsFull => _operations >= OperationsMax;

    /// <summary>Puts the request into the next batch.</summary>
    /// <returns>Whether the request is the first of that batch.</returns>
    public bool Add(ShardRequest request)
    {
        var isFirst = _batch.Count == 0;
        if (request is OwnerGone notice)
            _cleanups.Add(notice);
        else if (request is OwnerCleanup cleanup)
            request = _cleanups.TakeRemaining(cleanup);
        else if (_cleanups.TakeDueBefore(request) is { Length: > 0 } due)
            Array.ForEach(due, Append);

        Append(request);
        return isFirst;
    }

    /// <summary>Removes and returns the writes of the next batch; null if there are none.</summary>
    public ReplicationInput.Writes? TakeBatch()
    {
        var writes = _batch.Count == 0 ? null : new ReplicationInput.Writes([.. _batch]);
        _batch.Clear();
        _operations = 0;
        return writes;
    }

    public ShardRequest Get(ulong token) =>
        _pending.TryGet(token, out var request)
            ? request
            : throw new InvariantViolationException($"The core replied to the unknown request {token}.");

    /// <summary>Removes and returns a request that the core has answered.</summary>
    public ShardRequest Complete(ReplicationEffect.Written written)
    {
        var request = Get(written.Token);
        _pending.Remove(written.Token);
        if (!written.Results.IsEmpty)
            _changes.Add(new OwnerChange(request.Operations, written.Results));
        return request;
    }

    public ShardRequest Reject(ulong token)
    {
        var request = Get(token);
        _pending.Remove(token);
        return request;
    }

    /// <summary>Removes and returns the unanswered requests in arrival order, when the shard crashes or stops.</summary>
    public List<ShardRequest> TakePending(ulong? except = null)
    {
        List<ShardRequest> requests = [];
        for (var token = _firstToken; token <= _lastToken; token++)
        {
            if (token != except && _pending.Remove(token, out var request))
                requests.Add(request);
        }

        return requests;
    }

    /// <summary>Records that the shard no longer lists the presence, as if a caller had untracked it.</summary>
    public void RecordEnded(PresenceId id)
    {
        var result = new WriteResult(new TrackResult(TrackStatus.Untracked, null), null);
        _changes.Add(new OwnerChange([new WriteOperation.Untrack(id, RemovalCause.Untracked)], [result]));
    }

    /// <summary>Removes and returns the changes that <see cref="OwnersPart"/> has not received yet; null if there are none.</summary>
    public OwnerMessage.Changes? TakeChanges()
    {
        var changes = _changes.Count == 0 ? null : new OwnerMessage.Changes([.. _changes]);
        _changes.Clear();
        return changes;
    }

    private void Append(ShardRequest request)
    {
        if (_pending.Count == 0)
            _firstToken = _lastToken + 1;
        _pending[++_lastToken] = request;
        _batch.Add(new ReplicationInput.Write(_lastToken, request.Operations, request.MayBeRejected));
        _operations += Math.Max(1, request.Operations.Length);
    }

    private IEnumerable<string> OwnersOfKey(PresenceId id)
    {
        foreach (var listed in _withKey(id).Take(SameKeyMax))
            yield return listed.Owner;

        foreach (var write in _batch)
        {
            foreach (var operation in write.Operations)
            {
                if (operation is WriteOperation.Track { Id: var other } && other.Key == id.Key && other.Topic == id.Topic)
                    yield return other.Owner;
            }
        }
    }
}
