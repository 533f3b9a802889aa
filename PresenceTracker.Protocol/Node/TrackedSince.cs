using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// When an owner is gone, the shard asks <see cref="OwnersPart"/> for the owner's presences. Until the response arrives, callers may
/// track more presences for the same owner. This class remembers those presences, so that the response does not end them.
/// </summary>
internal sealed class TrackedSince
{
    private readonly SortedDictionary<string, List<(OwnerGone Notice, LookupTable<PresenceId, bool> Ids)>> _byOwner = new(
        StringComparer.Ordinal
    );

    /// <summary>Call this for each request, in the order in which the shard executes them.</summary>
    /// <returns>The request that the shard must execute instead.</returns>
    public ShardRequest Begin(ShardRequest request)
    {
        switch (request)
        {
            case OwnerGone notice:
                if (!_byOwner.TryGetValue(notice.Owner, out var notices))
                    _byOwner[notice.Owner] = notices = [];
                notices.Add((notice, new LookupTable<PresenceId, bool>()));
                return notice;
            case OwnerLoss loss:
                return Without(loss);
            default:
                // Usually no notice is pending, and then this check must cost almost nothing.
                if (_byOwner.Count > 0)
                    Each(request, (ids, id) => ids[id] = true);
                return request;
        }
    }

    /// <summary>Forgets the tracks of a request that the shard has rejected.</summary>
    public void Refuse(ShardRequest request) => Each(request, (ids, id) => ids.Remove(id));

    /// <summary>Leaves out the presences that callers have tracked since the notice went to <see cref="OwnersPart"/>.</summary>
    private OwnerLoss Without(OwnerLoss loss)
    {
        if (
            !_byOwner.TryGetValue(loss.Notice.Owner, out var notices)
            || notices.Find(known => known.Notice == loss.Notice).Ids is not { } since
        )
        {
            // The notice is from an earlier epoch. OwnersPart has already told the current epoch which connections are lost.
            return loss.Notice.IsConnectionLost ? loss.Without(_ => true) : loss;
        }

        if (loss.IsLast && notices.RemoveAll(known => known.Notice == loss.Notice) > 0 && notices.Count == 0)
        {
            _byOwner.Remove(loss.Notice.Owner);
        }

        return since.Count == 0 ? loss : loss.Without(since.Contains);
    }

    /// <summary>Applies the change for each presence that the request tracks, once per pending notice about its owner.</summary>
    private void Each(ShardRequest request, Action<LookupTable<PresenceId, bool>, PresenceId> change)
    {
        foreach (var track in request.Operations.OfType<WriteOperation.Track>())
        {
            if (_byOwner.TryGetValue(track.Id.Owner, out var notices))
                notices.ForEach(notice => change(notice.Ids, track.Id));
        }
    }
}
