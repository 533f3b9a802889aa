namespace PresenceTracker.Simulator;

/// <summary>
/// A run in which nodes with wrong wall clocks serve calls before they join, and leases are handed over afterwards. A pair of such nodes
/// is a cluster of its own, so its arrival steps the clocks. <see cref="LeaseOrderRule"/> checks the result.
/// </summary>
internal sealed class LeaseClockSimulation
{
    /// <summary>Every seed of <see cref="Simulation"/> that is a multiple of this also runs this simulation.</summary>
    public const ulong SeedInterval = 5;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x636c6f63;

    private const int Leases = 30;

    private readonly Prng _prng;
    private readonly int[] _groupSizes;
    private readonly SimulatedCluster _cluster;
    private readonly List<OrderedBackend> _backends = [];
    private readonly List<SimulatedNode> _members = [];
    private List<SimulatedNode> _serving = [];
    private int _nextSlot;

    private LeaseClockSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        _groupSizes = [.. Enumerable.Range(0, 4).Select(_ => _prng.Between(1, 2))];
        var options = SwarmOptions.Default(seed, nodes: _groupSizes.Sum(), shards: 1);
        options = options with { SeedNodes = options.Nodes, DelayMean = TimeSpan.FromMilliseconds(_prng.Pick<double>([0.3, 5])) };
        _cluster = new SimulatedCluster(options, [new DiffChecker(), new GhostChecker()], isTraced, trace);
        _cluster.Workload.Stop();
        for (var number = 0; number < Leases; number++)
        {
            var id = new PresenceId($"room:{number % 3}", $"user{number}", $"lease:{number}");
            _backends.Add(new OrderedBackend(_cluster, id, () => _prng.Pick(_serving), _prng.Fork()));
        }
    }

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new LeaseClockSimulation(seed, isTraced, trace).Run();

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            _members.AddRange(StartIsolated(_groupSizes[0]));
            foreach (var size in _groupSizes.Skip(1))
            {
                var newcomers = StartIsolated(size);
                CallThrough(_members);

                // Two clusters that have never reached each other have only their wall clocks, so a pair gets no calls for these leases.
                if (newcomers is [_])
                {
                    CallThrough(newcomers);
                    CallThrough(_members);
                }

                Join(newcomers);
                if (_prng.Chance(0.6))
                    Stop(_prng.Pick(_members));
            }

            _cluster.Events.Advance(OrderedBackend.ShortDuration + Seconds(8));
            _backends.ForEach(backend => LeaseOrderSimulation.Check(_cluster, backend, LeaseOrderSimulation.ClockErrorOf(_cluster)));
        });
        var elapsed = _cluster.Events.Elapsed * _cluster.Options.Nodes;
        return RunReport.Of(_cluster, failure?.In($"lease clocks at {_cluster.Events.Now}"), elapsed);
    }

    // Any two groups differ by several seconds, which is more than a node takes for the delay of a message.
    private List<SimulatedNode> StartIsolated(int size)
    {
        var slots = Enumerable.Range(_nextSlot, size).ToList();
        var error = Seconds(_prng.Pick<double>([5, 60, 3600]) * _prng.Pick<double>([-1, 1, 1]) * (_nextSlot + 1));
        _nextSlot += size;
        slots.ForEach(slot => _cluster.SetWallClock(slot, error));
        foreach (var (from, to) in Links(slots, Enumerable.Range(0, _cluster.Options.Nodes).Except(slots)))
            _cluster.Network.Block(from, to, FaultKind.Partition);

        var nodes = slots.ConvertAll(_cluster.StartNode);
        AwaitCluster(nodes);
        return nodes;
    }

    private void Join(List<SimulatedNode> newcomers)
    {
        // A member that is paused steps late, and by other amounts than the rest.
        if (_members.Count > 1 && _prng.Chance(0.3))
        {
            var paused = _prng.Pick(_members);
            paused.Pause();
            _cluster.Events.After(Seconds(3), paused.Resume);
        }

        foreach (var (from, to) in Links(newcomers.Select(node => node.Slot), _members.Select(node => node.Slot)))
        {
            while (_cluster.Network.Unblock(from, to, FaultKind.Partition))
            {
                // The groups at both ends have blocked the link.
            }
        }

        _members.AddRange(newcomers);
        AwaitCluster(_members);
    }

    private void Stop(SimulatedNode node)
    {
        node.HandOverLeases(then: node.Leave);
        RunUntil(() => !node.IsAlive, $"{node} has left");
        _members.Remove(node);
    }

    private void CallThrough(List<SimulatedNode> nodes)
    {
        _serving = nodes;
        foreach (var backend in _backends.Where(_ => _prng.Chance(0.3)))
            backend.Start(count: _prng.Between(1, 4));
        RunUntil(() => _backends.TrueForAll(backend => backend.Pending == 0), "all calls have returned");
        _cluster.Events.Advance(Seconds(1));
    }

    private void AwaitCluster(List<SimulatedNode> nodes)
    {
        RunUntil(
            () => nodes.TrueForAll(node => node.IsReady && node.Directory.Nodes.Count(IsUp) == nodes.Count - 1),
            $"{string.Join(", ", nodes)} know each other"
        );
        _cluster.Events.Advance(Seconds(5));

        static bool IsUp((NodeRecord Record, MemberState State) peer) => peer.State == MemberState.Up;
    }

    private static IEnumerable<(int From, int To)> Links(IEnumerable<int> some, IEnumerable<int> others) =>
        some.SelectMany(one => others.SelectMany(other => new[] { (one, other), (other, one) }));

    private void RunUntil(Func<bool> condition, string description) =>
        _cluster.Events.RunUntil(condition, Seconds(60), () => description, step: Seconds(0.25));
}
