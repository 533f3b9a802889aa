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
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WriteSteps(NodeDirectory directory, Func<PresenceId, IEnumerable<Presence>> listed)
{
    private static readonly TrackResult Unanswered = new(TrackStatus.Unanswered, null);

    private readonly string _self = directory.Self.Address;

    /// <summary>
    /// Yields the steps of a write: renewals at other holders, all else locally, then ends and updates at other holders. If leases end, it
    /// then catches up with the peers, and ends them at the holders that it did not know.
    /// </summary>
    /// <param name="results">Receives the results in the order of the operations.</param>
    public IEnumerable<WriteStep> Write(IReadOnlyList<WriteOperation> operations, TrackResult?[] results) =>
        operations.Any(operation => operation is WriteOperation.EndLease)
            ? WriteAndCatchUp(operations, results)
            : WriteAsListed(operations, results);

    /// <summary>Returns the step after which this node lists what its peers have acknowledged; null if there are no peers.</summary>
    /// <param name="topics">Null for all topics.</param>
    internal WriteStep.CatchUp? CatchUp(IEnumerable<string>? topics) =>
        PeerCatchUp.PeersIn(directory).Any() ? new WriteStep.CatchUp(directory, topics) : null;

    /// <summary>Asks the holders of the presences, including this node, to remove or refresh them, regardless of their owner.</summary>
    /// <param name="presences">The presences as readers of this node see them.</param>
    /// <param name="holderCall">The action, without ids. The step's <c>LeaseCall.End</c> calls only carry those, and never run.</param>
    /// <param name="results">Receives the results in the order of the presences; null where the holder has not answered.</param>
    public IEnumerable<WriteStep> CallHolders(HolderCall holderCall, IReadOnlyList<Presence> presences, TrackResult?[] results)
    {
        presences = [.. presences.Select(AtCurrentHolder)];
        var callsToHolders = presences.Select((presence, index) => (index, presence.Node, LeaseCall.End(presence.Id)));
        if (WriteStep.AtHolders.Of(callsToHolders, holderCall) is not { } atHolders)
            yield break;

        yield return atHolders;
        atHolders.Answers.CopyTo(results, 0);
        if (holderCall.Action == HolderAction.Refresh)
            yield break;

        // First fallback: end the unanswered leases with plain lease requests. This node remembers such an end, and sends it to a
        // disconnected holder when it returns.
        var ends = presences.Select(presence => WriteOperation.EndOf(presence.Id)).ToList();
        var unanswered = Enumerable
            .Range(0, ends.Count)
            .Where(index => results[index] is null && ends[index] is WriteOperation.EndLease)
            .ToList();
        var ended = new TrackResult?[unanswered.Count];
        foreach (var step in WriteAsListed([.. unanswered.Select(index => ends[index])], ended))
            yield return step;
        for (var i = 0; i < ended.Length; i++)
            results[unanswered[i]] = ended[i] is { Status: TrackStatus.Untracked } ? ended[i] : null;

        // Second fallback: a departed node cannot end its presences, and all nodes keep listing those with a leave grace (time for the user
        // to reconnect). So ask all live nodes to remove their copies. That counts as ended if this node answers and the holder is gone.
        var held = Enumerable.Range(0, ends.Count).Where(i => results[i] is null && presences[i].LeaveGrace > TimeSpan.Zero).ToList();
        var live = directory.LiveNodeEffects.Select(up => up.Node.Node).Prepend(directory.Self);
        var calls =
            from node in live.Except(held.Select(index => presences[index].Node))
            from index in held
            select (index, node, LeaseCall.End(presences[index].Id));
        if (WriteStep.AtHolders.Of(calls, holderCall with { Action = HolderAction.Remove }) is not { } atAll)
            yield break;

        yield return atAll;
        foreach (var ((index, node, _), answer) in atAll.Calls.Zip(atAll.Answers))
        {
            if (node.Address == _self && answer is not null && !directory.IsLive(presences[index].Node))
                results[index] = new TrackResult(TrackStatus.Untracked, null);
        }
    }

    // The catch-up comes last, so that it delays neither the end of a listed lease nor the caller's later writes.
    private IEnumerable<WriteStep> WriteAndCatchUp(IReadOnlyList<WriteOperation> operations, TrackResult?[] results)
    {
        SortedSet<(int Index, NodeId Holder)> asked = [];
        SortedSet<NodeId> silent = [];
        foreach (var step in WriteAsListed(operations, results))
        {
            yield return step;
            if (step is WriteStep.AtHolders done)
            {
                asked.UnionWith(done.Calls.Select(call => (call.Index, call.Holder)));
                silent.UnionWith(done.Calls.Where((_, index) => done.Answers[index] is null).Select(call => call.Holder));
            }
        }

        var ends = Enumerable.Range(0, operations.Count).Where(index => operations[index] is WriteOperation.EndLease).ToList();
        if (CatchUp(ends.Select(index => operations[index].Id.Topic)) is not { } catchUp)
            yield break;

        catchUp.Silent.UnionWith(silent);
        yield return catchUp;
        var unasked = RemoteEndsAndUpdatesOf(operations, results).Where(one => one.Call.IsEnd && !asked.Contains((one.Index, one.Holder)));
        if (WriteStep.AtHolders.Of(unasked) is { } remote)
        {
            yield return remote;
            Merge(remote, results);
        }

        // A peer that has not responded may hold the lease.
        foreach (var index in ends.Where(index => catchUp.Behind.Count > 0 && results[index] is { Status: TrackStatus.NotTracked }))
            results[index] = Unanswered;
    }

    private IEnumerable<WriteStep> WriteAsListed(IReadOnlyList<WriteOperation> operations, TrackResult?[] results)
    {
        // If the holder has withdrawn, does not answer or no longer has the lease, the result stays null, so the local step takes it over.
        if (RenewalsOf(operations).ToList() is { Count: > 0 } calls)
        {
            // Look this up now, because a silent holder may be down, and its presences unlisted, when the wait ends.
            var takeovers = operations.Select(KeepInvisible).ToList();
            if (WriteStep.AtHolders.Of(calls.Where(call => !directory.HasWithdrawn(call.Holder))) is { } renewals)
            {
                yield return renewals;
                foreach (var (call, answer) in renewals.Calls.Zip(renewals.Answers))
                    results[call.Index] = answer?.Status is TrackStatus.NotTracked ? null : answer;
            }

            operations = takeovers;
        }

        // The remaining operations run in one step, so that the changes to a topic form one diff.
        var remaining = Enumerable.Range(0, operations.Count).Where(index => results[index] is null).ToList();
        if (remaining.Count > 0)
        {
            var local = new WriteStep.Local([.. remaining.Select(index => operations[index])]);
            yield return local;
            for (var i = 0; i < remaining.Count; i++)
                results[remaining[i]] = local.Results[i];
        }

        // This reaches only the holders that are listed now. It follows the local step, which records each end for any that appear later.
        if (WriteStep.AtHolders.Of(RemoteEndsAndUpdatesOf(operations, results)) is { } remote)
        {
            yield return remote;
            Merge(remote, results);
        }
    }

    /// <summary>A lease moves without an event, so a subscriber's copy can name a node that has handed it over since.</summary>
    private Presence AtCurrentHolder(Presence presence) =>
        presence.Term == 0 ? presence : listed(presence.Id).FirstOrDefault(presence.HasSameRef) ?? presence;

    /// <summary>Keeps an invisible lease invisible if this node takes it over, unless the caller requests a visibility.</summary>
    private WriteOperation KeepInvisible(WriteOperation operation)
    {
        if (operation is not WriteOperation.Track { IsLease: true, IsInvisible: null } track)
            return operation;

        var isInvisibleElsewhere = listed(track.Id).Any(presence => presence.IsInvisible) && HolderOf(track.Id) is not null;
        return isInvisibleElsewhere ? track with { IsInvisible = true } : track;
    }

    private IEnumerable<(int Index, NodeId Holder, LeaseCall Call)> RenewalsOf(IReadOnlyList<WriteOperation> operations)
    {
        for (var index = 0; index < operations.Count; index++)
        {
            if (operations[index] is WriteOperation.Track { IsLease: true } track && HolderOf(track.Id) is { } holder)
                yield return (index, holder, LeaseCall.Renewal(track));
        }
    }

    private IEnumerable<(int Index, NodeId Holder, LeaseCall Call)> RemoteEndsAndUpdatesOf(
        IReadOnlyList<WriteOperation> operations,
        TrackResult?[] results
    )
    {
        for (var index = 0; index < operations.Count; index++)
        {
            switch (operations[index])
            {
                case WriteOperation.EndLease(var id, _):
                    foreach (var presence in listed(id).Where(presence => presence.Node.Address != _self))
                        yield return (index, presence.Node, LeaseCall.End(id));
                    break;
                case WriteOperation.Update { Lease.Ticks: > 0 } update
                    when results[index] is { Status: TrackStatus.NotTracked }
                        && HolderOf(update.Id) is { } holder
                        && !directory.HasWithdrawn(holder):
                    yield return (index, holder, LeaseCall.Renewal(update.Id, update.Lease, update.Meta) with { IsUpdate = true });
                    break;
            }
        }
    }

    /// <summary>Returns the other node that holds the lease, as local readers see it; null if this node or no node holds it.</summary>
    private NodeId? HolderOf(PresenceId id)
    {
        Presence? newest = null;
        foreach (var presence in listed(id))
        {
            if (presence.Node.Address == _self)
                return null;

            newest = newest is null || presence.IsNewerThan(newest) ? presence : newest;
        }

        return newest?.Node;
    }

    private static void Merge(WriteStep.AtHolders step, TrackResult?[] results)
    {
        foreach (var (call, answer) in step.Calls.Zip(step.Answers))
            results[call.Index] = Combine(results[call.Index]!.Value, answer);
    }

    /// <summary>Merges one more holder's response. A missing answer wins over any result, which wins over <c>NotTracked</c>.</summary>
    private static TrackResult Combine(TrackResult result, TrackResult? answer) =>
        answer switch
        {
            null => Unanswered,
            { Status: TrackStatus.NotTracked } => result,
            { } done => result.Status == TrackStatus.Unanswered ? result : done,
        };
}
