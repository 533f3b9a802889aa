namespace PresenceTracker.Simulator.Workloads;

/// <summary>A user who signs in with connections and a lease, and is removed, kicked or signed out through random nodes.</summary>
/// <param name="anyNode">Returns a node that takes a call now.</param>
internal sealed class RemovedUser(SimulatedCluster cluster, string key, Func<SimulatedNode> anyNode, Prng prng)
{
    private static readonly string[] Topics = ["room:0", "room:1"];
    private static readonly TimeSpan LeaseDuration = TimeSpan.FromHours(1);

    private readonly List<(PresenceId Id, RecordedCall Call)> _tracks = [];
    private readonly List<(RemovalFilter Filter, RecordedCall Call)> _removals = [];
    private (PresenceId Id, SimulatedNode Node)? _connection;
    private int _connections;
    private bool _hasSignedOut;

    /// <summary>Returns the node that takes a removal now; null for any.</summary>
    public Func<SimulatedNode?> Remover { get; init; } = () => null;

    public bool IsDone { get; private set; }

    /// <summary>Makes the calls, each after the previous one has returned.</summary>
    public void Start(int count)
    {
        IsDone = count == 0;
        if (IsDone)
            return;

        if (prng.Chance(0.5))
            SignIn(anyNode(), isLease: prng.Chance(0.6), CallNext);
        else if (prng.Chance(0.7))
            Remove(Remover() ?? anyNode(), CallNext);
        else if (prng.Chance(0.7))
            EndLease(Remover() ?? anyNode(), CallNext);
        else
            SignOut(Remover() ?? anyNode(), CallNext);

        void CallNext()
        {
            // A new version of a presence must not count as a new presence.
            if (_connection is var (id, node))
                node.Forwarding.Order(HolderAction.Refresh, id.Owner);
            cluster.Events.After(TimeSpan.FromMilliseconds(prng.Pick<double>([0, 0, 2, 300]) * prng.NextDouble()), () => Start(count - 1));
        }
    }

    public void SignIn(SimulatedNode node, bool isLease, Action? then = null)
    {
        var id = new PresenceId(prng.Pick(Topics), key, isLease ? $"lease:{key}" : $"connection:{key}.{++_connections}");
        var track = new WriteOperation.Track(
            id,
            node.NextRef(),
            Meta.Empty,
            TimeSpan.Zero,
            OrUpdate: true,
            isLease ? LeaseDuration : default
        );
        var began = cluster.Events.Elapsed;
        _connection = isLease ? _connection : (id, node);
        cluster.Trace.Write(node, $"tracks {id}");
        node.Forwarding.Write([track], results =>
        {
            var call = new RecordedCall($"{node}: track", began, cluster.Events.Elapsed) { HasFailed = results is null };
            _tracks.Add((id, call with { IsListed = true, Meta = "", IsInvisible = false }));
            then?.Invoke();
        });
    }

    /// <summary>Call it once all nodes have reached each other.</summary>
    public void Check()
    {
        if (_hasSignedOut && cluster.Running.FirstOrDefault(node => !node.Leases.SignedOut.Contains(key)) is { } unaware)
            throw new CheckFailedException(nameof(RemovedUser), "every node learns of a sign-out", $"{unaware} accepts {key}");

        foreach (var (id, tracks) in _tracks.GroupBy(track => track.Id, track => track.Call).Select(calls => (calls.Key, calls)))
        {
            List<RecordedCall> calls =
            [
                .. tracks,
                .. _removals.Where(removal => Selects(removal.Filter, id)).Select(removal => removal.Call),
            ];
            foreach (var node in cluster.Running)
            {
                var shown = node.ShardOf(id.Topic).View.GetAllById(id).Select(presence => new ShownLease("", presence.IsInvisible));
                if (LeaseOrderRule.FindViolation(calls, [.. shown]) is { } violation)
                    throw new CheckFailedException(
                        nameof(LeaseOrderRule),
                        "a removal ends what began earlier",
                        $"{id} on {node}: {violation}"
                    );
            }
        }
    }

    private static bool Selects(RemovalFilter filter, PresenceId id) =>
        (filter.Topic ?? id.Topic) == id.Topic && (filter.Owner ?? id.Owner) == id.Owner;

    private void SignOut(SimulatedNode node, Action then) =>
        node.Call(() => node.Forwarding.Command(new(Topic: null, key, Owner: null), RemovalAction.SignOut, _ =>
            {
                _hasSignedOut = true;
                then();
            }));

    private void EndLease(SimulatedNode node, Action then)
    {
        var id = new PresenceId(prng.Pick(Topics), key, $"lease:{key}");
        var began = cluster.Events.Elapsed;
        cluster.Trace.Write(node, $"ends {id}");
        node.Forwarding.Write([new WriteOperation.EndLease(id)], results =>
        {
            var call = new RecordedCall($"{node}: end", began, cluster.Events.Elapsed) { IsListed = false, IsEnd = true };
            _removals.Add((RemovalFilter.Of(id), call with { HasFailed = results is null }));
            then();
        });
    }

    private void Remove(SimulatedNode node, Action then)
    {
        var owner = _connection is var (id, _) && prng.Chance(0.5) ? id.Owner : $"lease:{key}";
        var filter = prng.Pick<RemovalFilter>([new(null, key, null), new(prng.Pick(Topics), key, null), new(null, null, owner)]);
        var action = prng.Chance(0.5) ? RemovalAction.Disconnect : RemovalAction.Remove;

        // The call begins when its process runs.
        node.Call(() =>
        {
            var began = cluster.Events.Elapsed;
            cluster.Trace.Write(node, $"removes {filter}");
            node.Forwarding.Command(filter, action, outcome =>
            {
                cluster.Coverage.Add(outcome.Unanswered.Count == 0 ? "removal applied at once" : "removal missed by a node");
                _removals.Add(
                    (filter, new RecordedCall($"{node}: remove {filter}", began, cluster.Events.Elapsed) { IsListed = false, IsEnd = true })
                );
                then();
            });
        });
    }
}
