using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// When an owner of presences (such as a connection) is gone, the shard passes an <c>OwnerGone</c> notice to <see cref="OwnersPart"/>,
/// which responds with <c>OwnerCleanup</c> batches that end its presences. The shard does not wait for them. To keep the call order, this
/// class moves the cleanup of a presence ahead of any later write that depends on it, and leaves it out of those batches.
/// </summary>
/// <param name="ownersOfKey">Returns the owners that have a presence with the topic and key of this id.</param>
internal sealed class PendingCleanups(Func<PresenceId, IEnumerable<string>> ownersOfKey)
{
    private readonly LookupTable<string, List<(OwnerGone Notice, LookupTable<PresenceId, bool> Done)>> _byOwner = new();

    public void Add(OwnerGone notice) => (_byOwner.GetOrAddRef(notice.Owner) ??= []).Add((notice, new LookupTable<PresenceId, bool>()));

    /// <summary>Returns the cleanups that must run before the request.</summary>
    public OwnerCleanup[] TakeDueBefore(ShardRequest request)
    {
        // Usually no notice is pending, and then this check must cost almost nothing.
        if (_byOwner.Count == 0)
            return [];

        List<OwnerCleanup> due = [];
        foreach (var operation in request.Operations)
        {
            var id = operation.Id;
            Take(id, due);

            // A presence that joins replaces one of the same key whose connection is lost.
            if (operation is WriteOperation.Track)
            {
                foreach (var owner in ownersOfKey(id))
                    Take(id with { Owner = owner }, due);
            }
        }

        return [.. due];
    }

    /// <summary>Leaves out the presences that <see cref="TakeDueBefore"/> has returned, which may have been tracked again.</summary>
    public OwnerCleanup TakeRemaining(OwnerCleanup cleanup)
    {
        var notice = cleanup.Notice;
        if (!_byOwner.TryGet(notice.Owner, out var notices) || notices.Find(known => known.Notice == notice).Done is not { } done)
        {
            // An unknown notice predates a shard crash. The restart has already marked a lost connection's presences as disconnected.
            return notice.IsConnectionLost ? cleanup.Without(_ => true) : cleanup;
        }

        if (cleanup.IsLast && notices.RemoveAll(known => known.Notice == notice) > 0 && notices.Count == 0)
        {
            _byOwner.Remove(notice.Owner);
        }

        return done.Count == 0 ? cleanup : cleanup.Without(done.Contains);
    }

    private void Take(PresenceId id, List<OwnerCleanup> due)
    {
        if (!_byOwner.TryGet(id.Owner, out var notices))
            return;

        foreach (var (notice, done) in notices)
        {
            if (notice.AppliesTo(id) && !done.Contains(id))
            {
                done[id] = true;
                due.Add(new OwnerCleanup(notice, [notice.EndOf(id)], total: null));
            }
        }
    }
}
