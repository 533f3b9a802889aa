using PresenceTracker.Actors;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Leases;

/// <summary>
/// Executes writes to presences that other nodes may hold. <c>WriteSteps</c> splits a request into steps, each of which runs on the local
/// shards or on the nodes that hold the presences (their holders). Finding a lease's holder costs one lookup in its topic. Thread-safe.
/// </summary>
/// <remarks>
/// A starting node looks up holders only once it has its peers' state. Otherwise it would take a renewal for a first track, which reveals
/// an invisible user and replaces the meta.
/// </remarks>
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
    public Task<IReadOnlyList<TrackResult>> WriteAsync(IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            return Task.FromCanceled<IReadOnlyList<TrackResult>>(cancellationToken);

        var isOpen = shards.HasStarted && shards.LeaseQueue.IsOpen;
        if (isOpen || operations.Count == 0)
            return ExecuteAsync(operations, began: null, cancellationToken);

        // The call counts from now, so that after its wait it does not undo a later call at the holder.
        var began = runtime.LeaseClock.Next();
        var owners = operations.Select(operation => operation.Id.Owner);
        return shards.RunWhenStartedAsync(() => ExecuteOrQueueAsync(operations, began, cancellationToken), owners, cancellationToken);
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

    // Splits a batch, so that a connection's write keeps its place among that connection's other writes, which do not wait.
    private async Task<IReadOnlyList<TrackResult>> ExecuteOrQueueAsync(
        IReadOnlyList<WriteOperation> operations,
        LeaseStamp began,
        CancellationToken cancellationToken
    )
    {
        var isSyncing = !shards.LeaseQueue.IsOpen;
        var mustWait = operations.Select(operation => isSyncing && NeedsPeersState(operation)).ToList();
        var immediate = operations.Where((_, index) => !mustWait[index]).ToList();
        var delayed = operations.Where((_, index) => mustWait[index]).ToList();
        var written = ExecuteAsync(immediate, began, CancellationToken.None);
        if (delayed.Count == 0)
            return await written.ConfigureAwait(false);

        // Only this part can be canceled. Its wait is long enough for the caller to give up and end the lease through another node.
        var queued = shards.LeaseQueue.Enqueue(() => ExecuteAsync(delayed, began, cancellationToken));
        var results = await Task.WhenAll(written, queued).ConfigureAwait(false);
        var immediateResults = new Queue<TrackResult>(results[0]);
        var delayedResults = new Queue<TrackResult>(results[1]);
        return mustWait.ConvertAll(hasWaited => hasWaited ? delayedResults.Dequeue() : immediateResults.Dequeue());
    }

    private bool NeedsPeersState(WriteOperation operation)
    {
        if (!WriteOperation.IsLeaseOwner(operation.Id.Owner))
            return false;

        // A renewal whose holder is already known goes ahead, because a short lease could expire during the wait.
        var renewsListedLease = operation is WriteOperation.Track && _steps.IsHeldElsewhere(operation.Id);
        return !renewsListedLease;
    }

    private async Task<IReadOnlyList<TrackResult>> ExecuteAsync(
        IReadOnlyList<WriteOperation> operations,
        LeaseStamp? began,
        CancellationToken cancellationToken
    )
    {
        var results = new TrackResult?[operations.Count];
        var steps = _steps.Write(operations, results, began);
        if (!operations.Any(operation => operation is WriteOperation.EndLease))
            await RunAsync(steps, cancellationToken).ConfigureAwait(false);
        else
            await RunToEndAsync(steps, cancellationToken).ConfigureAwait(false);
        return Array.ConvertAll(results, result => result!.Value);
    }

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
                    here.Results = [await shards.WriteAsync(only, cancellationToken, hasWaited: true).ConfigureAwait(false)];
                    break;
                case WriteStep.Local here:
                    here.Results = await shards.WriteAsync(here.Operations, cancellationToken, hasWaited: true).ConfigureAwait(false);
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
