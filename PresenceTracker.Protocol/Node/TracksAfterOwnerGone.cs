using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// When an owner of presences (such as a connection) is gone, the shard passes an <c>OwnerGone</c> notice to <see cref="OwnersPart"/>,
/// which responds with <c>OwnerCleanup</c> batches that end its presences. Meanwhile, callers may track (add) more presences for the same
/// owner. This class remembers those for each pending notice, and removes them from the cleanup so that they stay.
/// </summary>
internal sealed class TracksAfterOwnerGone
{
    private readonly LookupTable<string, List<(OwnerGone Notice, LookupTable<PresenceId, bool> Ids)>> _byOwner = new();

    /// <summary>Call this for each request, in the order in which the shard executes them.</summary>
    /// <returns>The request that the shard must execute instead.</returns>
    public ShardRequest Filter(ShardRequest request)
    {
        switch (request)
        {
            case OwnerGone notice:
                var notices = _byOwner.GetOrAddRef(notice.Owner) ??= [];
                notices.Add((notice, new LookupTable<PresenceId, bool>()));
                return notice;
            case OwnerCleanup cleanup:
                return ExcludeLaterTracks(cleanup);
            default:
                // Usually no notice is pending, and then this check must cost almost nothing.
                if (_byOwner.Count > 0)
                    ForEachTrack(request, (ids, id) => ids[id] = true);
                return request;
        }
    }

    /// <summary>Forgets the track operations of a request that the shard has rejected.</summary>
    public void Reject(ShardRequest request) => ForEachTrack(request, (ids, id) => ids.Remove(id));

    /// <summary>Leaves out the presences that callers have tracked since the notice went to <see cref="OwnersPart"/>.</summary>
    private OwnerCleanup ExcludeLaterTracks(OwnerCleanup cleanup)
    {
        var notice = cleanup.Notice;
        if (!_byOwner.TryGet(notice.Owner, out var notices) || notices.Find(known => known.Notice == notice).Ids is not { } laterTracks)
        {
            // An unknown notice predates a shard crash. The restart has already marked a lost connection's presences as disconnected.
            return notice.IsConnectionLost ? cleanup.Without(_ => true) : cleanup;
        }

        if (cleanup.IsLast && notices.RemoveAll(known => known.Notice == notice) > 0 && notices.Count == 0)
        {
            _byOwner.Remove(notice.Owner);
        }

        return laterTracks.Count == 0 ? cleanup : cleanup.Without(laterTracks.Contains);
    }

    /// <summary>Applies the change for each presence that the request tracks, once per pending notice about its owner.</summary>
    private void ForEachTrack(ShardRequest request, Action<LookupTable<PresenceId, bool>, PresenceId> change)
    {
        foreach (var track in request.Operations.OfType<WriteOperation.Track>())
        {
            if (_byOwner.TryGet(track.Id.Owner, out var notices))
                notices.ForEach(notice => change(notice.Ids, track.Id));
        }
    }
}
