using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Protocol.Removals;

/// <summary>A message between the <see cref="RemovalsPart"/> of two nodes. Each node numbers its own removals from 1.</summary>
/// <param name="Clock">The sender's lease clock.</param>
internal closed record RemovalMessage(ulong First, LeaseStamp Clock) : LeaseMessage
{
    public const int RecordsMax = 200;

    /// <summary>Asks the receiver to apply the sender's removals from number <paramref name="First"/> on.</summary>
    public sealed record RemovalRequest(ulong First, ImmutableArray<RemovalCall> Records, LeaseStamp Clock) : RemovalMessage(First, Clock);

    /// <summary>How many presences each removal of a request has ended.</summary>
    public sealed record RemovalAnswer(ulong First, ImmutableArray<int> Counts, LeaseStamp Clock) : RemovalMessage(First, Clock);
}
