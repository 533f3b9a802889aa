using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>A request to the node that tracks some presences (their holder), or its answer.</summary>
/// <remarks>The wire format has exactly these, and the kinds of <see cref="Handovers.HandoverMessage"/>.</remarks>
internal closed record LeaseMessage
{
    private protected LeaseMessage() { }

    /// <summary>Asks the holder to renew, update or end these leases (presences that expire unless they are renewed).</summary>
    /// <param name="Token">Repeated in the answer.</param>
    public sealed record LeaseRequest(ulong Token, ImmutableArray<LeaseCall> Calls) : LeaseMessage
    {
        /// <summary>The sender's lease clock.</summary>
        internal LeaseStamp Clock { get; init; }
    }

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
    /// <param name="Clock">The holder's lease clock after the calls.</param>
    internal sealed record LeaseAnswer(ulong Token, ImmutableArray<TrackResult> Results, LeaseStamp Clock) : LeaseMessage;
}
