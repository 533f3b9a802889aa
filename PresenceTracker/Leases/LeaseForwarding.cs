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
    private readonly WriteSteps _steps = new(runtime.Directory, id => runtime.ViewPairOf(id.Topic).GetByKey(id.Topic, id.Key, id.Owner))
    {
        Clock = runtime.LeaseClock,
        Unresponsive = runtime.Unresponsive,
    };

    public async Task<TrackResult> WriteAsync(WriteOperation operation, CancellationToken cancellationToken) =>
        (await WriteAsync([operation], cancellationToken).ConfigureAwait(false))[0];

    /// <returns>The results in the order of the operations.</returns>
    public async Task<IReadOnlyList<TrackResult>> WriteAsync(IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken)
    {
        var results = new TrackResult?[operations.Count];
        var steps = _steps.Write(operations, results);
        cancellationToken.ThrowIfCancellationRequested();

        if (!operations.Any(operation => operation is WriteOperation.EndLease))
            await RunAsync(steps, cancellationToken).ConfigureAwait(false);
        else
            await RunToEndAsync(steps, cancellationToken).ConfigureAwait(false);
        return Array.ConvertAll(results, result => result!.Value);
    }

    /// <summary>Asks the nodes that hold the presences to end or refresh them, regardless of their owners.</summary>
    public Task<HoldersResult> SendToHoldersAsync(
        HolderAction action,
        IEnumerable<Presence> presences,
        string text,
        CancellationToken cancellationToken
    ) => SendToHoldersAsync(new HolderCall(action, [], text) { Began = runtime.LeaseClock.Next() }, presences, cancellationToken);

    /// <param name="call">The action, without ids.</param>
    public async Task<HoldersResult> SendToHoldersAsync(
        HolderCall call,
        IEnumerable<Presence> presences,
        CancellationToken cancellationToken
    )
    {
        var all = presences.ToList();
        var results = new TrackResult?[all.Count];
        await RunAsync(_steps.CallHolders(call, all, results), cancellationToken).ConfigureAwait(false);

        // A presence that is no longer tracked, or a lease that was renewed after the call began, does not count.
        var count = results.Count(result => result is { Status: not (TrackStatus.NotTracked or TrackStatus.AlreadyTracked) });
        var silent = all.Where((_, index) => results[index] is null).Select(presence => presence.Node);
        return new HoldersResult(count, [.. silent.DistinctBy(node => node.Address)]);
    }

    public static LimitExceededException TooManyPendingRequests(int max) =>
        new("lease-requests", $"more than {max} at one time", $"at most {max} waiting for other nodes", LimitExceededException.CallLater)
        {
            IsTemporary = true,
        };

    // An end that has begun is completed even if its caller stops waiting, so that this node remembers it.
    private async Task RunToEndAsync(IEnumerable<WriteStep> steps, CancellationToken cancellationToken)
    {
        var run = RunAsync(steps, CancellationToken.None);
        try
        {
            await run.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            runtime.Background.Observe("lease-end", run);
            throw;
        }
    }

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
        runtime.TellUnlessTerminated(Part.Leases, new CatchUpRequest.Wait(step, () => completed.TrySetResult()));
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
