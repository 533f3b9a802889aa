using PresenceTracker.Protocol.Membership.FailureDetection;

namespace PresenceTracker.Simulator;

/// <summary>
/// A run in which nodes of a healthy cluster stall, as with a blocked or saturated thread pool: they send, but receive late or not at all.
/// No running node may be marked down within the limit, a killed one must be, and a ban must reach every node afterwards.
/// </summary>
internal sealed class StallSimulation
{
    /// <summary>Every seed of <see cref="Simulation"/> that is a multiple of this also runs a stall.</summary>
    public const ulong SeedInterval = 5;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x736c6f77;

    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(250);
    private static readonly BanKey Banned = new("troll", null);

    private readonly Prng _prng;
    private readonly StallKind _kind;
    private readonly StallChecker _checker = new();
    private readonly SimulatedCluster _cluster;
    private readonly List<SimulatedNode> _nodes = [];

    private StallSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        _kind = _prng.Pick(Enum.GetValues<StallKind>());
        var options = SwarmOptions.Default(seed, nodes: _prng.Between(2, 7), shards: 1).WithDrawnFlushWindow();
        if (_prng.Chance(0.3))
            options = options with { Topology = options.Topology with { FullMeshLimit = 3 } };
        options = options with { HasTables = true, Reporting = _prng.Chance(0.5) ? SimulatedReporter.OptionsOf(options) : null };
        _cluster = new SimulatedCluster(options, [_checker], isTraced, trace);
        _cluster.Workload.Stop();
    }

    private enum StallKind
    {
        /// <summary>Some or all nodes read nothing, for less than the limit.</summary>
        Blocked,

        /// <summary>Some or all nodes read every few seconds, for much longer than the limit. One node is killed meanwhile.</summary>
        Saturated,

        /// <summary>One node reads nothing for longer than the limit.</summary>
        PastLimit,
    }

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new StallSimulation(seed, isTraced, trace).Run();

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private static bool Sees(SimulatedNode node, SimulatedNode other, MemberState state) =>
        node == other || node.Monitor.Members.Any(member => member.Node.Address == other.Address && member.State == state);

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            _nodes.AddRange(Enumerable.Range(0, _cluster.Options.Nodes).Select(_cluster.StartNode));
            _cluster.Events.RunUntil(() => _nodes.TrueForAll(node => node.IsReady), Seconds(30), "all nodes are ready");
            foreach (var node in _nodes)
            {
                StallUsers.Connect($"user{node.Slot}", node);
                node.Delivery.ToggleGroup(StallUsers.Group);
            }

            StallUsers.Connect("leaver", _nodes[0]);
            StallUsers.Connect("arriver", _nodes[^1]);
            _cluster.Events.Advance(Seconds(5 + _prng.NextDouble()));
            RunStalls();
            _cluster.Events.Advance(Seconds(_kind == StallKind.PastLimit ? 10 : 3));
            Require(node => node.Bans[Banned].Until > 0, "have the ban");
            SendMessages();
            _cluster.Events.Advance(Seconds(10));
            Require(node => _cluster.Running.All(other => Sees(node, other, MemberState.Up)), "see all running nodes as up");
        });
        _cluster.Coverage.Add($"stall: {_kind}");
        return RunReport.Of(_cluster, failure?.In($"stall ({_kind}) at {_cluster.Events.Now}"), _cluster.Events.Elapsed * _nodes.Count);
    }

    private void RunStalls()
    {
        var (first, last) = (_nodes[0], _nodes[^1]);
        var duration = Seconds(_kind == StallKind.Blocked ? _prng.Between(1.0, 29) : 120);
        var end = _cluster.Events.Now + duration;
        var stalled = _nodes.FindAll(node => node == first || (_kind != StallKind.PastLimit && _prng.Chance(0.5)));
        stalled.ForEach(node => Stall(node, end));

        SendMessages();

        // In the overlay, a stalled relay can delay a join beyond the leave grace.
        if (_nodes.Count <= _cluster.Options.Topology.FullMeshLimit)
        {
            StallUsers.Move("leaver", first, last);
            StallUsers.Move("arriver", last, first);
        }

        if (_kind == StallKind.Blocked)
            StallUsers.Lease(first, duration);

        var until = SimulatedTable.UtcNowOf(last) + BanModerator.Forever.Ticks;
        last.Tell(Part.Bans, new BanDecision(Banned, until, "spam"));
        if (_kind != StallKind.Blocked)
        {
            _cluster.Events.Advance(ReadDelay.Max);
            _checker.Failed(first);
            if (_kind == StallKind.Saturated)
                first.End("crash");

            // A stalled survivor extends both its probe and its suspicion.
            _cluster.Events.Advance(Seconds(stalled.Count == 1 ? 16 : 85));
            Require(node => Sees(node, first, MemberState.Down), $"see {first} as down");
        }

        _cluster.Events.RunUntil(end);
    }

    private void SendMessages()
    {
        foreach (var node in _cluster.Running)
            node.Delivery.Send(StallUsers.Group, bytes: 10);
    }

    // Holds the node's incoming messages, and reports their delay to it as the runtime does.
    private void Stall(SimulatedNode node, MonotonicTime end)
    {
        var now = _cluster.Events.Now;
        var length = _kind == StallKind.Saturated && end - now > Seconds(4) ? Seconds(_prng.Between(0.1, 4)) : end - now;
        _cluster.Trace.Write(node, $"reads nothing for {length}");
        foreach (var peer in _nodes)
            _cluster.Network.Hold(peer.Slot, node.Slot, now + length, FaultKind.SlowNode);

        var noticedAfter = SampleInterval * _prng.NextDouble();
        for (var delay = SampleInterval; noticedAfter + delay < length + SampleInterval; delay += SampleInterval)
        {
            var input = new MembershipInput.Stalled(delay);
            if (delay >= ReadDelay.Min)
                node.Schedule(Part.Monitor, noticedAfter + delay, input);
        }

        if (now + length < end)
            node.Schedule(length, () => Stall(node, end));
    }

    private void Require(Func<SimulatedNode, bool> condition, string expected)
    {
        if (_cluster.Running.FirstOrDefault(node => !condition(node)) is { } failed)
            throw new CheckFailedException(nameof(StallChecker), _checker.Rule, $"{failed} does not {expected}");
    }
}
