using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>
/// Delays the writes that would end, hide or show the local copy of an offered lease, until every node has the receiver's copy. A node that
/// saw the write before that copy would show the key go, come back and go again.
/// </summary>
/// <remarks>The receiver still gets each write at once, from <see cref="RelayedWrites"/>. No write waits longer than its offer.</remarks>
internal sealed class PostponedWrites(LeaseOffers offers)
{
    private OrderedDictionary<PresenceId, List<WriteOperation>> _byLease = [];

    public bool IsEmpty => _byLease.Count == 0;

    public bool Contains(PresenceId id) => _byLease.ContainsKey(id);

    /// <summary>Postpones a write to a lease that is being handed over, if necessary. Later writes to that lease wait behind it.</summary>
    /// <returns>The result that the write is expected to have; null if it must be applied now.</returns>
    public TrackResult? TryAdd(WriteOperation operation, Presence? own)
    {
        if (!_byLease.TryGetValue(operation.Id, out var earlier))
        {
            if (own is null || !offers.IsUnsettled(operation.Id) || !ChangesList(operation, own))
                return null;
            _byLease[operation.Id] = earlier = [];
        }

        var hasEnded = IsEnd(earlier.FindLast(write => write is WriteOperation.Track || IsEnd(write)));
        earlier.Add(operation is WriteOperation.Renew renew ? renew with { Until = null } : operation);
        return ExpectedResultOf(operation, hasEnded);
    }

    /// <summary>Removes and returns the writes whose offers have settled or failed. They must be applied before any other.</summary>
    public List<WriteOperation> TakeDue()
    {
        var byIsWaiting = _byLease.ToLookup(lease => offers.IsUnsettled(lease.Key));
        _byLease = new(byIsWaiting[true]);
        return [.. byIsWaiting[false].SelectMany(lease => lease.Value)];
    }

    /// <summary>Takes back due writes that the shard has lost in a crash.</summary>
    public void Restore(IEnumerable<WriteOperation> writes)
    {
        foreach (var ofLease in writes.GroupBy(write => write.Id))
            _byLease[ofLease.Key] = [.. ofLease, .. _byLease.GetValueOrDefault(ofLease.Key, [])];
    }

    private static bool IsEnd(WriteOperation? operation) =>
        operation is WriteOperation.Untrack or WriteOperation.Expire or WriteOperation.EndLease;

    private static bool ChangesList(WriteOperation operation, Presence own) =>
        operation switch
        {
            WriteOperation.Track track => track.IsInvisible == !own.IsInvisible,
            WriteOperation.Renew renew => renew.IsInvisible == !own.IsInvisible,
            _ => IsEnd(operation),
        };

    // With NotTracked, the caller gets the receiver's result. Only the receiver can check the condition of an update.
    private static TrackResult ExpectedResultOf(WriteOperation operation, bool hasEnded) =>
        operation switch
        {
            WriteOperation.Track track => new(hasEnded ? TrackStatus.Tracked : TrackStatus.Updated, track.Ref),
            WriteOperation.Renew renew when !hasEnded => new(TrackStatus.Updated, renew.Ref),
            WriteOperation.Update { ExpectedRef: null } update when !hasEnded => new(TrackStatus.Updated, update.Ref),
            _ => new(IsEnd(operation) && !hasEnded ? TrackStatus.Untracked : TrackStatus.NotTracked, null),
        };
}
