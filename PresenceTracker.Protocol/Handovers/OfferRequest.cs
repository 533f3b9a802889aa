using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>The receiver's side of a handover: takes the offered leases over, and answers once its readers see them.</summary>
/// <param name="core">Returns the core of the shard's current epoch.</param>
internal sealed class OfferRequest(
    NodeId from,
    HandoverMessage.Offer offer,
    bool declines,
    Func<string> nextRef,
    Func<ReplicationCore> core
)
    : ShardRequest(
        declines ? [] : [.. offer.Leases.Select(lease => new WriteOperation.TakeOver(lease, nextRef(), offer.Until))],
        mayBeRejected: true
    )
{
    // The stopping node keeps its copies until every peer has these.
    public override bool IsOwnersCall => false;

    public override void Complete(ImmutableArray<WriteResult> results, IPartContext context)
    {
        var (set, now) = (core().Set, context.Now);
        if (results.IsEmpty || now <= offer.Until)
            HandoverPeers.Send(from, new HandoverMessage.OfferAnswer(offer.Token, set.Self, set.Context, now, declines), context);
    }
}
