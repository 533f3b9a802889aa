namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the steps of callers' requests about presences that other nodes may hold, as <c>LeaseForwarding</c> does.</summary>
internal sealed class SimulatedForwarding(SimulatedNode node)
{
    private readonly WriteSteps _steps = new(node.Directory, id => node.ShardOf(id.Topic).View.GetAllById(id));

    /// <param name="completed">Called with the results, or with null if a shard has failed. Never called if the node dies.</param>
    public void Write(ImmutableArray<WriteOperation> operations, Action<IReadOnlyList<TrackResult>?> completed) =>
        node.Call(() =>
        {
            var results = new TrackResult?[operations.Length];
            Run(_steps.Write(operations, results).GetEnumerator(), isDone =>
                completed(isDone ? Array.ConvertAll(results, result => result!.Value) : null)
            );
        });

    /// <summary>Applies a moderation action to all of the owner's presences, by contacting their holders.</summary>
    /// <param name="completed">Called with the number of presences that the action has ended or refreshed.</param>
    public void Order(HolderAction action, string owner, Action<int>? completed = null) =>
        node.Call(() => Run(StepsOf(action, owner, completed).GetEnumerator(), _ => { }));

    private IEnumerable<WriteStep> StepsOf(HolderAction action, string owner, Action<int>? completed)
    {
        if (action != HolderAction.Refresh && _steps.CatchUp(topics: null) is { } catchUp)
            yield return catchUp;

        var listed = node
            .Shards.SelectMany(shard => shard.View.AllTopics)
            .SelectMany(topic => topic)
            .Where(presence => presence.Owner == owner)
            .ToList();
        var results = new TrackResult?[listed.Count];
        foreach (var step in _steps.CallHolders(new HolderCall(action, [], "moderated"), listed, results))
            yield return step;
        completed?.Invoke(results.Count(result => result is { Status: not TrackStatus.NotTracked }));
    }

    private void Run(IEnumerator<WriteStep> steps, Action<bool> completed)
    {
        if (!steps.MoveNext())
        {
            completed(true);
            return;
        }

        switch (steps.Current)
        {
            case WriteStep.Local here:
                Write(here, isDone =>
                {
                    if (isDone)
                        Run(steps, completed);
                    else
                        completed(false);
                });
                break;
            case WriteStep.AtHolders there:
                node.Tell(Part.Leases, Forward(there, () => Run(steps, completed)));
                break;
            case WriteStep.CatchUp catchUp:
                node.Tell(Part.Leases, new CatchUpRequest(catchUp, () => node.Call(() => Run(steps, completed))));
                break;
        }
    }

    private void Write(WriteStep.Local step, Action<bool> completed)
    {
        var results = new TrackResult[step.Operations.Count];
        step.Results = results;
        var byShard = Enumerable.Range(0, results.Length).GroupBy(index => node.ShardOf(step.Operations[index].Id.Topic)).ToList();
        var (waiting, isDone) = (byShard.Count, true);
        foreach (var ofShard in byShard)
        {
            node.Tell(ofShard.Key.Name, new SimulatedRequest(node, [.. ofShard.Select(index => step.Operations[index])], written =>
                {
                    isDone &= written is not null;
                    foreach (var (index, result) in ofShard.Zip(written ?? []))
                        results[index] = result.Result;
                    if (--waiting == 0)
                        completed(isDone);
                }));
        }
    }

    /// <param name="completed">Called on the caller's thread, like the callbacks of the other requests.</param>
    private ForwardedStep Forward(WriteStep.AtHolders step, Action completed) =>
        new(
            step,
            IsAwaited: () => true,
            Complete: () => node.Call(completed),
            Reject: waitingMax => throw new InvalidOperationException($"{node} has more than {waitingMax} requests in flight")
        );
}
