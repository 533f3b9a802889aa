namespace PresenceTracker.Simulator;

/// <summary>
/// A run in which users sign in, and are removed or kicked, through random nodes while one node misses those calls. Every removal must take
/// effect, whatever its result has said. <see cref="LeaseOrderRule"/> checks each presence.
/// </summary>
internal sealed class RemovalSimulation
{
    /// <summary>Every seed of <see cref="Simulation"/> that is a multiple of this also runs this simulation.</summary>
    public const ulong SeedInterval = 3;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x72656d6f;

    private const int Users = 40;

    private readonly Prng _prng;
    private readonly RemovalFault _fault;
    private readonly SimulatedCluster _cluster;
    private readonly List<RemovedUser> _users = [];
    private SimulatedNode? _remover;

    private RemovalSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        _fault = _prng.Pick(Enum.GetValues<RemovalFault>());
        var options = SwarmOptions.Default(seed, nodes: _prng.Between(3, 5), shards: _prng.Between(1, 2));
        options = options with
        {
            Replication = options.Replication with
            {
                FlushWindow = TimeSpan.FromMilliseconds(_prng.Pick<double>([0, 5, 100])),
                DeltasPerSecondMax = null,
            },
        };
        _cluster = new SimulatedCluster(options, [new DiffChecker(), new GhostChecker()], isTraced, trace);
        _cluster.Workload.Stop();
    }

    private enum RemovalFault
    {
        Pause,
        Partition,
        BrokenLink,
        ShardCrash,

        /// <summary>A node that has missed removals hands its leases over, and leaves.</summary>
        Handover,

        /// <summary>The node that has taken the removals crashes before the one that has missed them returns.</summary>
        CalledNodeLost,
    }

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new RemovalSimulation(seed, isTraced, trace).Run();

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            var nodes = Enumerable.Range(0, _cluster.Options.Nodes).Select(_cluster.StartNode).ToList();
            RunUntil(() => nodes.TrueForAll(node => node.IsReady), "all nodes are ready");
            _cluster.Events.Advance(Seconds(5));

            // The node that will crash tracks nothing.
            if (_fault == RemovalFault.CalledNodeLost)
                nodes.Remove(_remover = nodes[1]);

            // A node that is about to leave keeps only leases, and takes no call after the first.
            var callable = _fault == RemovalFault.Handover ? nodes[1..] : nodes;
            for (var number = 0; number < Users; number++)
            {
                _users.Add(
                    new RemovedUser(_cluster, $"user{number}", () => _prng.Pick(callable.FindAll(node => !node.IsPaused)), _prng.Fork())
                    {
                        Remover = () => _remover,
                    }
                );
                _users[^1].SignIn(_prng.Pick(nodes), isLease: _fault == RemovalFault.Handover || _prng.Chance(0.5));
            }

            _cluster.Events.Advance(Seconds(1));
            var duration = Seconds(_prng.Pick<double>([0.5, 3, 10]));
            Inject(nodes, duration);

            // Half of the users call just after the node's return, when some of its peers still count it as down.
            foreach (var user in _users)
            {
                var delay = _prng.Chance(0.5) ? _prng.Between(TimeSpan.Zero, duration) : duration + Seconds(_prng.Between(0, 0.3));
                _cluster.Events.After(delay, () => user.Start(count: _prng.Between(1, 5)));
            }

            _cluster.Events.Advance(duration + Seconds(1));
            RunUntil(() => _users.TrueForAll(user => user.IsDone), "all calls have returned");
            RunUntil(() => _cluster.Running.All(IsConnected), "all nodes are up");
            _cluster.Events.Advance(Seconds(_fault == RemovalFault.CalledNodeLost ? 30 : 8));
            _users.ForEach(user => user.Check());
        });
        _cluster.Coverage.Add($"removals: {_fault}");
        var elapsed = _cluster.Events.Elapsed * _cluster.Options.Nodes;
        return RunReport.Of(_cluster, failure?.In($"removals ({_fault}) at {_cluster.Events.Now}"), elapsed);
    }

    private bool IsConnected(SimulatedNode node) =>
        _cluster.Running.All(other => other == node || node.Directory.IsUp(other.Directory.Self));

    private void Inject(List<SimulatedNode> nodes, TimeSpan duration)
    {
        var node = nodes[0];
        switch (_fault)
        {
            case RemovalFault.Pause:
                node.Pause();
                _cluster.Events.After(duration, node.Resume);
                break;
            case RemovalFault.Partition:
                nodes[1..].ForEach(other => Block(node, other, duration));
                break;
            case RemovalFault.BrokenLink:
                Block(node, nodes[1], duration);
                break;
            case RemovalFault.ShardCrash:
                _cluster.Events.After(duration + Seconds(_prng.Between(0, 0.3)), () => _prng.Pick(node.Shards).TryCrash(_prng));
                break;
            case RemovalFault.Handover:
                Block(node, nodes[1], duration + Seconds(10));
                _cluster.Events.After(duration + Seconds(_prng.Between(0, 0.3)), () => node.HandOverLeases(then: node.Leave));
                break;
            case RemovalFault.CalledNodeLost:
                var called = _remover!;
                Block(node, called, duration + Seconds(10));
                _cluster.Events.After(duration, () => _remover = null);
                _cluster.Events.After(duration + Seconds(3), () => called.End("crash"));
                break;
        }
    }

    private void Block(SimulatedNode one, SimulatedNode other, TimeSpan duration)
    {
        foreach (var (from, to) in new[] { (one.Slot, other.Slot), (other.Slot, one.Slot) })
        {
            _cluster.Network.Block(from, to, FaultKind.Partition);
            _cluster.Events.After(duration, () => _cluster.Network.Unblock(from, to, FaultKind.Partition));
        }
    }

    private void RunUntil(Func<bool> condition, string description) =>
        _cluster.Events.RunUntil(condition, Seconds(90), () => description, step: Seconds(0.25));
}
