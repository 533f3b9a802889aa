namespace PresenceTracker.Protocol.Replication;

/// <summary>The copies of leases that readers do not see, because they see an older copy with the same ref.</summary>
/// <remarks>
/// A lease keeps its ref in a handover, and exists on two nodes for a moment. Readers see the stopping node's copy until that ends, so
/// callers write through that node, which knows where it has offered the lease.
/// </remarks>
internal sealed class DuplicateLeases
{
    private readonly LookupTable<Presence, KeyPresences> _byId = new(PresenceIdentity.Comparer);

    public KeyPresences WithId(PresenceId id) => _byId.Count == 0 ? default : _byId.Find(id);

    /// <summary>Returns the oldest duplicate that has the presence's id and ref. That can be the presence itself.</summary>
    public Presence? OldestLike(Presence presence)
    {
        if (_byId.Count == 0 || !_byId.TryGet(presence, out var copies))
            return null;

        return copies.Where(presence.HasSameRef).OrderBy(copy => copy.Term).ThenBy(copy => copy.Node).FirstOrDefault();
    }

    public void Add(Presence presence)
    {
        ref var copies = ref _byId.GetOrAddRef(presence);
        copies = copies.With(presence);
    }

    /// <returns>False if the presence is not a duplicate.</returns>
    public bool Remove(Presence presence)
    {
        if (_byId.Count == 0 || !_byId.TryGet(presence, out var copies) || !copies.Contains(presence))
            return false;

        if (copies.Count == 1)
            _byId.Remove(presence);
        else
            _byId[presence] = copies.Without(presence);
        return true;
    }
}
