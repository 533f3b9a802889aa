using PresenceTracker.Actors;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Leases;

/// <summary>
/// Executes writes to presences that other nodes may hold. <c>WriteSteps</c> splits a request into steps, each of which runs on the local
/// shards or on the nodes that hold the presences (their holders). Finding a lease's holder costs one lookup in its topic. Thread-safe.
/// </summary>
internal sealed class LeaseForwarding(NodeRuntime runtime, ShardCalls shards)
{
    private readonly WriteSteps _steps = new(runtime.Directory, id => runtime.ViewPairOf(id.Topic).GetByKey(id.Topic, id.Key, id.Owner));

    public async Task<TrackResult> WriteAsync(WriteOperation operation, CancellationToken cancellationToken) =>
        (await WriteAsync([operation], cancellationToken).ConfigureAwait(false))[0];

    /// <returns>The results in the order of the operations.</returns>
    public async Task<IReadOnlyList<TrackResult>> WriteAsync(IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken)
    {
        var results = new TrackResult?[operations.Count];
        await RunAsync(_steps.Write(operations, results), cancellationToken).ConfigureAwait(false);
        return Array.ConvertAll(results, result => result!.Value);
    }

    /// <summary>Asks the nodes that hold the presences to end or refresh them, regardless of their owners.</summary>
    public async Task<HoldersResult> SendToHoldersAsync(
        HolderAction action,
        IEnumerable<Presence> presences,
        string text,
        CancellationToken cancellationToken
    )
    {
        var all = presences.ToList();
        var results = new TrackResult?[all.Count];
        await RunAsync(_steps.CallHolders(new HolderCall(action, [], text), all, results), cancellationToken).ConfigureAwait(false);

        // A presence that is no longer tracked does not count, because this call did not end it.
        return new HoldersResult(
            results.Count(result => result is { Status: not TrackStatus.NotTracked }),
            [.. all.Where((_, index) => results[index] is null).Select(presence => presence.Node).DistinctBy(node => node.Address)]
        );
    }

    /// <summary>Runs a removal once this node lists the presences that its peers have acknowledged, so that it finds them too.</summary>
    /// <param name="topic">Null if the removal concerns all topics.</param>
    public async Task<HoldersResult> RemoveWhenCaughtUpAsync(
        string? topic,
        Func<IEnumerable<Presence>> find,
        Func<IEnumerable<Presence>, Task<HoldersResult>> remove
    )
    {
        if (_steps.CatchUp(topic is null ? null : [topic]) is not { } catchUp)
            return await remove(find()).ConfigureAwait(false);

        // What this node tracks during the wait follows the call, and stays. A lease with a higher term comes from another node.
        var earlier = find().Select(presence => presence.Id).ToHashSet();
        await CatchUpAsync(catchUp, CancellationToken.None).ConfigureAwait(false);
        var self = runtime.Directory.Self.Address;
        var found = find().Where(presence => presence.Node.Address != self || presence.Term > 1 || earlier.Contains(presence.Id));
        var result = await remove(found).ConfigureAwait(false);

        // A peer that has not responded may hold what the caller meant to end.
        return result.Count > 0
            ? result
            : result with
            {
                Unanswered = [.. result.Unanswered.UnionBy(catchUp.Behind, node => node.Address)],
            };
    }

    private static LimitExceededException TooManyPendingRequests(int max) =>
        new("lease-requests", $"more than {max} at one time", $"at most {max} waiting for other nodes", LimitExceededException.CallLater)
        {
            IsTemporary = true,
        };

    // Does not resume in the caller's context, because the steps must go on even if the calling actor stops.
    private async Task RunAsync(IEnumerable<WriteStep> steps, CancellationToken cancellationToken)
    {
        foreach (var step in steps)
        {
            switch (step)
            {
                case WriteStep.Local { Operations: [var only] } here:
                    here.Results = [await shards.WriteAsync(only, cancellationToken).ConfigureAwait(false)];
                    break;
                case WriteStep.Local here:
                    here.Results = await shards.WriteAsync(here.Operations, cancellationToken).ConfigureAwait(false);
                    break;
                case WriteStep.AtHolders there:
                    await AskAsync(there, cancellationToken).ConfigureAwait(false);
                    break;
                case WriteStep.CatchUp catchUp:
                    await CatchUpAsync(catchUp, cancellationToken).ConfigureAwait(false);
                    break;
            }
        }
    }

    // Does not fail if the node stops, because the call may have nothing left to end.
    private async Task CatchUpAsync(WriteStep.CatchUp step, CancellationToken cancellationToken)
    {
        var completed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stopRegistration = runtime.WhenTerminated(_ => completed.TrySetResult());
        runtime.TellUnlessTerminated(Part.Leases, new CatchUpRequest(step, () => completed.TrySetResult()));
        await completed.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private async Task AskAsync(WriteStep.AtHolders step, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var answer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var forwarded = new ForwardedStep(
            step,
            IsAwaited: () => !cancellationToken.IsCancellationRequested,
            Complete: () => answer.TrySetResult(),
            Reject: waitingMax => answer.TrySetException(TooManyPendingRequests(waitingMax))
        );
        using var stopRegistration = runtime.WhenTerminated(fault => answer.TrySetException(fault));
        runtime[Part.Leases].Tell(forwarded, ActorRefs.NoSender);
        await answer.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }
}
