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
    public IEnumerable<WriteStep> Write(IReadOnlyList<WriteOperation> operations, TrackResult?[] results) =>
        new OwnerWrite(this, operations, results).Steps();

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
        if (holderCall.Action == HolderAction.Refresh)
            yield break;

        // First fallback: end the unanswered leases with plain lease requests. This node remembers such an end, and sends it to a
        // disconnected holder when it returns.
        var began = holderCall.Began;
        var ends = presences.Select(presence => WriteOperation.EndOf(presence.Id) with { NotAfter = began }).ToList();
        var unanswered = Enumerable.Range(0, ends.Count).Where(i => ends[i] is WriteOperation.EndLease && results[i] is null).ToList();
        var ended = new TrackResult?[unanswered.Count];
        foreach (var step in new OwnerWrite(this, [.. unanswered.Select(index => ends[index])], ended, began).AsListed())
            yield return step;
        for (var i = 0; i < ended.Length; i++)
            results[unanswered[i]] = ended[i] is { Status: TrackStatus.Untracked } ? ended[i] : results[unanswered[i]];

        // Second fallback: a departed node cannot end its presences, and all nodes keep listing those with a leave grace (time for the user
        // to reconnect). So ask all live nodes to remove their copies. That counts as ended if this node answers and the holder is gone.
        var held = Enumerable.Range(0, ends.Count).Where(i => results[i] is null && presences[i].LeaveGrace > TimeSpan.Zero).ToList();
        var live = directory.LiveNodeEffects.Select(up => up.Node.Node).Prepend(directory.Self);
        var calls =
            from node in live.Except(held.Select(index => presences[index].Node))
            from index in held
            select (index, node, CallFor(presences[index]));
        if (WriteStep.AtHolders.Of(calls, holderCall with { Action = HolderAction.Remove, IsRemembered = false }) is not { } atAll)
            yield break;

        yield return atAll;
        foreach (var ((index, node, _), answer) in atAll.Calls.Zip(atAll.Answers))
        {
            if (IsSelf(node) && answer is not null && !directory.IsLive(presences[index].Node))
                results[index] = new TrackResult(TrackStatus.Untracked, null);
        }
    }

    internal IEnumerable<Presence> Listed(PresenceId id) => listed(id);

    internal bool IsSelf(NodeId node) => node.Address == directory.Self.Address;

    private static LeaseCall CallFor(Presence presence) => new LeaseCall.End(presence.Id);

    /// <summary>A lease moves without an event, so a subscriber's copy can name a node that has handed it over since.</summary>
    private Presence AtCurrentHolder(Presence presence) =>
        presence.Term == 0 ? presence : listed(presence.Id).FirstOrDefault(presence.HasSameRef) ?? presence;
}
