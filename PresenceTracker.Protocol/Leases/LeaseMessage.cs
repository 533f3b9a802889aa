using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>A message between the lease cores of two nodes. The wire format has exactly these messages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record LeaseMessage
{
    private LeaseMessage() { }

    /// <summary>Asks the holder of these leases (the node that tracks them) to renew, update or end them.</summary>
    /// <param name="Token">Repeated in the answer.</param>
    public sealed record LeaseRequest(ulong Token, ImmutableArray<LeaseCall> Calls) : LeaseMessage;

    /// <summary>
    /// Asks the holder of these presences to end them, or to give them new refs (version ids) so that subscribers receive an update. The
    /// reply is also a <see cref="LeaseAnswer"/>.
    /// </summary>
    /// <param name="Token">Repeated in the answer.</param>
    public sealed record HolderRequest(ulong Token, HolderCall Call) : LeaseMessage;

    /// <summary>
    /// The result of each call, in the order of the request. A result is <see cref="TrackStatus.NotTracked"/> if the node does not hold the
    /// lease.
    /// </summary>
    /// <param name="Clock">The time on the answering node's clock after it carried out the calls.</param>
    public sealed record LeaseAnswer(ulong Token, ImmutableArray<TrackResult> Results, MonotonicTime Clock) : LeaseMessage;
}
