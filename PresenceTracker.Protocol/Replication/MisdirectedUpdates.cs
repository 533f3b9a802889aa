using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// The updates that a holder has acknowledged after an end that it had not received yet. If the lease was tracked again on another node
/// before the update, the update belongs to that copy, and is forwarded to it once this shard lists it.
/// </summary>
internal sealed class MisdirectedUpdates(PresenceSet set)
{
    private const int CountMax = 1_024;

    // Longer than a shard takes to catch up with a node that has returned.
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(60);

    private readonly Queue<Update> _inOrder = [];
    private readonly LookupTable<PresenceId, Update> _pending = new();
    private readonly List<PresenceId> _addedInBatch = [];

    /// <param name="writtenAt">The stamp of the meta, which is later than the end.</param>
    public void Add(LeaseEnd end, Meta meta, LeaseStamp writtenAt, MonotonicTime now)
    {
        if (_inOrder.Count >= CountMax)
            ForgetOldest();

        var update = new Update(end, meta, writtenAt, now);
        _inOrder.Enqueue(update);
        _pending[end.Id] = update;
        _addedInBatch.Add(end.Id);
    }

    public void BatchCompleted(ChangeBatch batch, MonotonicTime now, List<ReplicationEffect> effects)
    {
        while (_inOrder.TryPeek(out var oldest) && now - oldest.AddedAt >= KeptFor)
            ForgetOldest();

        if (_pending.Count > 0)
        {
            var changedLeases = batch.AllDiffs.SelectMany(diff => diff.Events).Where(change => change.Presence.Term > 0);
            foreach (var id in changedLeases.Select(change => change.Presence.Id).Concat(_addedInBatch))
                ForwardIfTrackedAgain(id, effects);
        }

        _addedInBatch.Clear();
    }

    private void ForwardIfTrackedAgain(PresenceId id, List<ReplicationEffect> effects)
    {
        if (!_pending.TryGet(id, out var update))
            return;

        var copies = set.Listing.WithId(id).Where(copy => copy.Replica != set.Self && copy.Stamps.Renewal > update.End.At);
        if (copies.MaxBy(copy => copy.Term) is not { } successor)
            return;

        _pending.Remove(id);
        if (successor.Stamps.Meta >= update.WrittenAt)
            return;

        // The call keeps its stamp, so it undoes no later write.
        var call = new LeaseCall.Update(id, update.Meta) { NotAfter = update.WrittenAt };
        effects.Add(new ReplicationEffect.ForwardLeaseCall(successor.Node, call));
    }

    private void ForgetOldest()
    {
        var oldest = _inOrder.Dequeue();
        if (_pending.TryGet(oldest.End.Id, out var latest) && ReferenceEquals(latest, oldest))
            _pending.Remove(oldest.End.Id);
    }

    private sealed record Update(LeaseEnd End, Meta Meta, LeaseStamp WrittenAt, MonotonicTime AddedAt);
}
