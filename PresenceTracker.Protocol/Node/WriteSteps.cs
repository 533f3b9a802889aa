using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// Splits a caller's request into steps, because only the node that tracks a presence (its holder) can change it. Each method is an
/// iterator that does no I/O: the code that runs it must execute each yielded step and set its results before it takes the next one.
/// <c>Write</c> acts for a presence's owner. It reaches other nodes only for leases (presences that expire unless renewed), which any node
/// can renew, update or end. <c>CallHolders</c> acts on any presence, as a kick does. "Listed" means that this node has a copy of it.
/// </summary>
/// <param name="listed">Returns the visible and invisible presences with an id that this node lists now.</param>
internal sealed class WriteSteps(NodeDirectory directory, Func<PresenceId, IEnumerable<Presence>> listed)
{
    internal NodeDirectory Directory => directory;

    internal LeaseClock Clock { get; init; } = new();

    internal UnresponsivePeers Unresponsive { get; init; } = new(directory);

    /// <summary>Yields the steps of a write. See <see cref="OwnerWrite"/>.</summary>
    /// <param name="results">Receives the results in the order of the operations.</param>
    /// <param name="began">When the call began, if it has waited since then.</param>
    public IEnumerable<WriteStep> Write(IReadOnlyList<WriteOperation> operations, TrackResult?[] results, LeaseStamp? began = null) =>
        new OwnerWrite(this, operations, results, began).Steps();

    /// <summary>Whether this node lists the presence, and only other nodes hold it.</summary>
    public bool IsHeldElsewhere(PresenceId id)
    {
        var copies = listed(id).ToList();
        return copies.Count > 0 && !copies.Exists(copy => IsSelf(copy.Node));
    }

    /// <summary>Asks the holders of the presences, including this node, to remove or refresh them, regardless of their owner.</summary>
    /// <param name="presences">The presences as readers of this node see them.</param>
    /// <param name="holderCall">The action, without ids. The step's <c>LeaseCall.End</c> calls only carry those, and never run.</param>
    /// <param name="results">Receives the results in the order of the presences; null where the holder has not answered.</param>
    public IEnumerable<WriteStep> CallHolders(HolderCall holderCall, IReadOnlyList<Presence> presences, TrackResult?[] results)
    {
        presences = [.. presences.Select(AtCurrentHolder)];
        var callsToHolders = presences.Select((presence, index) => (index, presence.Node, CallFor(presence)));
        if (WriteStep.AtHolders.Of(callsToHolders, holderCall) is not { } atHolders)
            yield break;

        yield return atHolders;
        atHolders.Answers.CopyTo(results, 0);
    }

    internal IEnumerable<Presence> Listed(PresenceId id) => listed(id);

    internal bool IsSelf(NodeId node) => node.Address == directory.Self.Address;

    private static LeaseCall CallFor(Presence presence) => new LeaseCall.End(presence.Id);

    /// <summary>A lease moves without an event, so a subscriber's copy can name a node that has handed it over since.</summary>
    private Presence AtCurrentHolder(Presence presence) =>
        presence.Term == 0 ? presence : listed(presence.Id).FirstOrDefault(presence.HasSameRef) ?? presence;
}
