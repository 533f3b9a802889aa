namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the steps of callers' requests about presences that other nodes may hold, as <c>LeaseForwarding</c> does.</summary>
internal sealed class SimulatedForwarding(SimulatedNode node)
{
    private readonly WriteSteps _steps = new(node.Directory, id => node.ShardOf(id.Topic).View.GetAllById(id))
    {
        Clock = node.LeaseClock,
        Unresponsive = node.Unresponsive,
    };

    /// <param name="completed">Called with the results, or with null if a shard has failed. Never called if the node dies.</param>
    public void Write(ImmutableArray<WriteOperation> operations, Action<IReadOnlyList<TrackResult>?> completed) =>
        node.Call(() =>
        {
            var results = new TrackResult?[operations.Length];
            Run(_steps.Write(operations, results).GetEnumerator(), isDone =>
                completed(isDone ? Array.ConvertAll(results, result => result!.Value) : null)
            );
        });

    /// <summary>Applies a moderation action to the owner's presences that this node lists, by contacting their holders.</summary>
    public void Order(HolderAction action, string owner) =>
        node.Call(() =>
        {
            var call = new HolderCall(action, [], "moderated") { Began = node.LeaseClock.Next() };
            var listed = ListedOf(owner).ToList();
            Run(_steps.CallHolders(call, listed, new TrackResult?[listed.Count]).GetEnumerator(), _ => { });
        });

    /// <summary>Removes the owner's presences on all nodes.</summary>
    /// <param name="completed">Called with the number of presences that have ended.</param>
    public void RemoveOwner(string owner, bool disconnects, Action<int>? completed = null)
    {
        var action = disconnects ? RemovalAction.Disconnect : RemovalAction.Remove;
        node.Call(() => Command(new(Topic: null, Key: null, owner), action, outcome => completed?.Invoke(outcome.Count)));
    }

    /// <summary>Begins a command for all nodes now. Call it from <see cref="SimulatedNode.Call"/>.</summary>
    public void Command(RemovalFilter filter, RemovalAction action, Action<RemovalOutcome> completed)
    {
        var record = new RemovalCall(filter, action, "moderated", node.LeaseClock.Next());
        node.Tell(Part.Leases, new RemovalInput.Requested(record, outcome => node.Call(() => completed(outcome!))));
    }

    private IEnumerable<Presence> ListedOf(string owner) =>
        node.Shards.SelectMany(shard => shard.View.AllTopics).SelectMany(topic => topic).Where(presence => presence.Owner == owner);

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
                node.Tell(Part.Leases, new CatchUpRequest.Wait(catchUp, () => node.Call(() => Run(steps, completed))));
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
