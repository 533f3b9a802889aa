namespace PresenceTracker.Simulator;

/// <summary>
/// A run in which nodes with <c>WaitForPeers</c> form a cluster, and more start while they cannot find or reach it. No new node may become
/// ready during that fault. All must once it has ended, or once the old nodes are dead and no lookup names them.
/// </summary>
internal sealed class StartupSimulation
{
    /// <summary>Every seed of <see cref="Simulation"/> that is a multiple of this also runs a startup.</summary>
    public const ulong SeedInterval = 7;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x77616974;

    private static readonly BanKey Banned = new("troll", null);

    private readonly Prng _prng;
    private readonly StartupFault _fault;
    private readonly SimulatedCluster _cluster;

    private StartupSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        _fault = _prng.Pick(Enum.GetValues<StartupFault>());
        var options = SwarmOptions.Default(seed, nodes: _prng.Between(2, 7), shards: 1).WithDrawnFlushWindow();
        options = options with
        {
            SeedNodes = 0,
            HasTables = true,
            Membership = options.Membership with { AwaitsMoreSeeds = true },
            Gossip = options.Gossip with { RequiredPeers = PeerRequirement.AllSeeds },
        };
        _cluster = new SimulatedCluster(options, [], isTraced, trace);
        _cluster.Workload.Stop();
    }

    private enum StartupFault
    {
        LookupFails,

        /// <summary>The new nodes reach each other, but not the old ones.</summary>
        Partition,

        /// <summary>The old nodes were killed, and lookups still name them.</summary>
        StaleLookup,
    }

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new StartupSimulation(seed, isTraced, trace).Run();

    private static void Require(List<SimulatedNode> nodes, Func<SimulatedNode, bool> condition, string rule)
    {
        if (nodes.Find(node => !condition(node)) is { } failed)
            throw new CheckFailedException(nameof(StartupSimulation), rule, $"violated by {failed}");
    }

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            var old = Start(firstSlot: 0, count: 1 + _prng.Next(_cluster.Options.Nodes - 1));
            Discover(old, found: old);
            Require(old, node => node.IsReady, "nodes that start together become ready");
            var until = SimulatedTable.UtcNowOf(old[0]) + BanModerator.Forever.Ticks;
            old[0].Tell(Part.Bans, new BanDecision(Banned, until, "spam"));

            var added = Start(firstSlot: old.Count, _cluster.Options.Nodes - old.Count);
            InjectFault(old, added);
            _cluster.Events.Advance(TimeSpan.FromSeconds(_prng.Between(5.0, 60)));
            Require(added, node => !node.IsReady, "no node is ready without the cluster that it expects");

            // An address without a node must not delay joining a running cluster.
            _cluster.Network.StopFaults();
            if (old.Count > 1 && _prng.Chance(0.5))
                old[^1].End("crash");
            var isNewCluster = _fault == StartupFault.StaleLookup;
            Discover(added, found: isNewCluster ? added : [.. old, .. added]);
            Require(added, node => node.IsReady, "the wait ends with its cause");
            Require(added, node => isNewCluster || node.Bans[Banned].Until > 0, "a new node has the cluster's bans");
        });
        _cluster.Coverage.Add($"startup: {_fault}");
        var nodeTime = _cluster.Events.Elapsed * _cluster.Options.Nodes;
        return RunReport.Of(_cluster, failure?.In($"startup ({_fault}) at {_cluster.Events.Now}"), nodeTime);
    }

    private List<SimulatedNode> Start(int firstSlot, int count) => [.. Enumerable.Range(firstSlot, count).Select(_cluster.StartNode)];

    private void InjectFault(List<SimulatedNode> old, List<SimulatedNode> added)
    {
        if (_fault == StartupFault.LookupFails)
            return;

        if (_fault == StartupFault.StaleLookup)
            old.ForEach(node => node.End("crash"));
        else
            old.ForEach(node => added.ForEach(other => Separate(node, other)));
        Discover([.. _cluster.Running], found: [.. old, .. added]);
    }

    private void Separate(SimulatedNode one, SimulatedNode other)
    {
        _cluster.Network.Block(one.Slot, other.Slot, FaultKind.Partition);
        _cluster.Network.Block(other.Slot, one.Slot, FaultKind.Partition);
    }

    // Each node gets the result at its own next lookup, and then has time to synchronize.
    private void Discover(List<SimulatedNode> nodes, List<SimulatedNode> found)
    {
        var result = new MembershipInput.SeedsChanged([.. found.Select(node => node.Address)]);
        foreach (var node in nodes)
            node.Schedule(Part.Monitor, TimeSpan.FromSeconds(5 * _prng.NextDouble()), result);
        _cluster.Events.Advance(TimeSpan.FromSeconds(15));
    }
}
