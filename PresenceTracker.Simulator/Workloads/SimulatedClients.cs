namespace PresenceTracker.Simulator.Workloads;

/// <summary>
/// The clients of a <see cref="ClientSimulation"/>: backends that write, a subscriber per topic and node, and a reader of lists. They
/// record everything in the history.
/// </summary>
internal sealed class SimulatedClients(History history, Prng prng) : Checker
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReadInterval = TimeSpan.FromMilliseconds(100);

    private ImmutableArray<Backend> _models = [];
    private ImmutableArray<SimulatedBackend> _backends = [];
    private ImmutableArray<SimulatedWatch> _watches = [];
    private bool _isStopped;

    public override string Rule => "none: only records the history";

    /// <summary>Whether a backend waits for an answer.</summary>
    public bool AreBusy => _backends.Any(backend => backend.IsBusy);

    public void Start(SimulatedCluster cluster)
    {
        var nodes = cluster.Options.Nodes;
        _models = Backend.All(history, nodes, prng);
        _backends = [.. _models.Select(backend => new SimulatedBackend(cluster, backend))];
        _watches =
        [
            .. from slot in Enumerable.Range(0, nodes)
            from topic in Backend.Topics
            select new SimulatedWatch(cluster, history, slot, topic),
        ];
        foreach (var watch in _watches)
        {
            watch.Start();
        }

        foreach (var backend in _backends)
        {
            backend.Start();
        }

        ReadLists(cluster);
    }

    /// <summary>Stops new writes and reads. Subscriptions continue.</summary>
    public void Stop()
    {
        _isStopped = true;
        foreach (var backend in _backends)
        {
            backend.Stop();
        }
    }

    /// <summary>Sends the backends' final requests. They must not be busy.</summary>
    public void Reconcile()
    {
        foreach (var backend in _backends)
        {
            backend.Reconcile();
        }
    }

    /// <returns>The first difference between a node's list and the backends' leases, or null if there is none.</returns>
    public string? Difference(SimulatedCluster cluster)
    {
        foreach (var topic in Backend.Topics)
        {
            var expected = Backend.ExpectedIn(topic, _models);
            foreach (var node in cluster.Running)
            {
                List<string> listed =
                [
                    .. ViewOf(node, topic).Select(presence => $"{presence.Key}: {SimulatedWatch.NumberOf(presence.Meta)}"),
                ];
                if (ListDifference.Of($"in {topic} {node}", expected, listed) is { } difference)
                {
                    return difference;
                }
            }
        }

        return null;
    }

    public override void SubscriberBegan(SimulatedNode node, Subscriber subscriber, TopicView view)
    {
        foreach (var watch in _watches)
        {
            watch.OnSnapshot(subscriber, view);
        }
    }

    public override void SubscriberNotified(SimulatedNode node, Subscriber subscriber, TopicDiff diff)
    {
        foreach (var watch in _watches)
        {
            watch.OnDiff(subscriber, diff);
        }
    }

    public override void Ended(SimulatedNode node)
    {
        foreach (var watch in _watches)
        {
            watch.Ended(node);
        }

        foreach (var backend in _backends)
        {
            backend.Ended(node);
        }
    }

    private static TopicView ViewOf(SimulatedNode node, string topic) => node.ShardOf(topic).View.Topic(topic);

    private void ReadLists(SimulatedCluster cluster)
    {
        if (_isStopped)
        {
            return;
        }

        var (slot, topic, began) = (prng.Next(cluster.Options.Nodes), prng.Pick(Backend.Topics), cluster.Events.Elapsed);
        if (cluster.At(slot).Find(node => node.IsReady) is { } node)
        {
            node.Call(() =>
            {
                var now = cluster.Events.Elapsed;
                if (now - began < WaitTimeout)
                {
                    var view = ViewOf(node, topic);
                    history.Add(new ListRead(slot, topic, began, now, WatchSession.Digest(view.Select(presence => presence.Ref))));
                    foreach (var presence in view)
                        history.Add(new SeenHolder(presence.Ref, SimulatedCluster.SlotOf(presence.Node.Address), now));
                }
            });
        }

        cluster.Events.After(ReadInterval, () => ReadLists(cluster));
    }
}
