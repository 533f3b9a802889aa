namespace PresenceTracker.Simulator;

/// <summary>A run in which backends call for their leases through random nodes. <see cref="LeaseOrderRule"/> checks the result.</summary>
internal sealed class LeaseOrderSimulation
{
    /// <summary>Every seed of <see cref="Simulation"/> that is a multiple of this also runs this simulation.</summary>
    public const ulong SeedInterval = 2;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x6f726465;

    private const int Leases = 60;

    private readonly Prng _prng;
    private readonly OrderFault _fault;
    private readonly bool _hasWrongClocks;
    private readonly SimulatedCluster _cluster;
    private readonly List<OrderedBackend> _backends = [];
    private readonly List<SimulatedNode> _avoided = [];

    private LeaseOrderSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        (_fault, _hasWrongClocks) = (_prng.Pick(Enum.GetValues<OrderFault>()), _prng.Chance(0.5));
        var options = SwarmOptions.Default(seed, nodes: _prng.Between(3, 5), shards: _prng.Between(1, 2));
        options = options with
        {
            BacklogShare = SwarmOptions.BacklogShareOf(seed),
            DelayMean = TimeSpan.FromMilliseconds(_prng.Pick<double>([0.3, 5])),
            DriftMax = _hasWrongClocks ? 0.0001 : 0,
            Replication = options.Replication with
            {
                FlushWindow = TimeSpan.FromMilliseconds(_prng.Pick<double>([0, 5, 100])),
                DeltasPerSecondMax = null,
            },
        };
        _cluster = new SimulatedCluster(options, [new DiffChecker(), new GhostChecker()], isTraced, trace);
        _cluster.Workload.Stop();
    }

    private enum OrderFault
    {
        None,
        SlowLink,
        Pause,
        Handover,

        /// <summary>A node crashes between two series of calls. The second begins before, while or after its leases are adopted.</summary>
        Crash,
    }

    // With equal wall clocks, the order is exact.
    private TimeSpan ClockError => _hasWrongClocks ? ClockErrorOf(_cluster) : TimeSpan.Zero;

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new LeaseOrderSimulation(seed, isTraced, trace).Run();

    /// <summary>A node with a wrong wall clock is behind by the delay of a recent message, and by its drift since.</summary>
    public static TimeSpan ClockErrorOf(SimulatedCluster cluster) =>
        cluster.Options.DelayMin + (2 * cluster.Options.DelayMean) + TimeSpan.FromMilliseconds(1);

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            JumpClocks();
            var nodes = Enumerable.Range(0, _cluster.Options.Nodes).Select(_cluster.StartNode).ToList();
            RunUntil(() => nodes.TrueForAll(node => node.IsReady), "all nodes are ready");
            _cluster.Events.Advance(Seconds(5));

            for (var number = 0; number < Leases; number++)
            {
                var id = new PresenceId($"room:{number % 3}", $"user{number}", $"lease:{number}");
                var backend = new OrderedBackend(_cluster, id, AnyNode, _prng.Fork());
                _cluster.Events.After(Seconds(_prng.Between(0, 0.6)), () => Start(backend));
            }

            _cluster.Events.After(Seconds(_prng.Between(0, 0.6)), JumpClocks);
            _cluster.Events.After(Seconds(_prng.Between(0, 0.4)), () => Inject(nodes[0], nodes[1]));
            RunUntil(() => _backends.Count == Leases && HaveCallsReturned(), "all calls have returned");
            if (_fault == OrderFault.Crash)
                CrashAndContinue(nodes[0]);
            _cluster.Events.Advance(OrderedBackend.ShortDuration + Seconds(8));
            _backends.ForEach(backend => Check(_cluster, backend, ClockError));
        });
        _cluster.Coverage.Add($"lease order: {_fault}");
        var elapsed = _cluster.Events.Elapsed * _cluster.Options.Nodes;
        return RunReport.Of(_cluster, failure?.In($"lease order ({_fault}) at {_cluster.Events.Now}"), elapsed);
    }

    private void CrashAndContinue(SimulatedNode node)
    {
        // The crash follows the last response before a flush window can end.
        _cluster.Events.Advance(Seconds(1));
        _backends.ForEach(backend => backend.Continue(count: 1));
        _cluster.Events.RunUntil(HaveCallsReturned, Seconds(60), () => "the last calls have returned", step: Seconds(0.001));
        node.End("crash");
        foreach (var backend in _backends.Where(_ => _prng.Chance(0.7)))
            _cluster.Events.After(Seconds(_prng.Between(0.0, 10)), () => backend.Continue(count: _prng.Between(1, 3)));
        _cluster.Events.Advance(Seconds(10));
        RunUntil(() => Convergence.UndetectedFailure(_cluster) is null, "the crash is detected");
        RunUntil(HaveCallsReturned, "the later calls have returned");
    }

    private bool HaveCallsReturned() => _backends.TrueForAll(backend => backend.Pending == 0);

    private void Start(OrderedBackend backend)
    {
        _backends.Add(backend);
        backend.Start(count: _prng.Between(2, 6));
    }

    // A paused node takes no calls, as behind a load balancer that checks its health.
    private SimulatedNode AnyNode() => _prng.Pick(_cluster.Running.Except(_avoided).Where(node => !node.IsPaused).ToList());

    private void JumpClocks()
    {
        for (var slot = 0; slot < _cluster.Options.Nodes && _hasWrongClocks; slot++)
            _cluster.SetWallClock(slot, Seconds(_prng.Pick<double>([0.05, 3, 3600]) * _prng.Between(-1.0, 1)));
    }

    private void Inject(SimulatedNode node, SimulatedNode other)
    {
        switch (_fault)
        {
            case OrderFault.SlowLink:
                // The nodes still reach each other, so a round trip must take less than 1 s.
                _cluster.Network.Hold(node.Slot, other.Slot, _cluster.Events.Now + Seconds(_prng.Between(0.1, 0.7)), FaultKind.SlowLink);
                break;
            case OrderFault.Pause:
                node.Pause();
                _cluster.Events.After(Seconds(_prng.Pick<double>([0.5, 1.5, 3])), node.Resume);
                break;
            case OrderFault.Handover:
                node.HandOverLeases(then: () =>
                {
                    // The calls that are in progress end first, as an application's requests do.
                    _avoided.Add(node);
                    node.Schedule(Seconds(3), () => node.HandOverLeases(then: node.Leave));
                });
                break;
        }
    }

    public static void Check(SimulatedCluster cluster, OrderedBackend backend, TimeSpan clockError)
    {
        foreach (var node in cluster.Running)
        {
            var listed = node.ShardOf(backend.Id.Topic).View.GetAllById(backend.Id);
            var shown = listed.Select(presence => new ShownLease(presence.Meta.ToString(), presence.IsInvisible)).ToList();
            if (LeaseOrderRule.FindViolation(backend.History(clockError), shown, clockError) is { } violation)
                throw new CheckFailedException(nameof(LeaseOrderRule), "the later call wins", $"{backend.Id.Key} on {node}: {violation}");
        }
    }

    private void RunUntil(Func<bool> condition, string description) =>
        _cluster.Events.RunUntil(condition, Seconds(60), () => description, step: Seconds(0.25));
}
