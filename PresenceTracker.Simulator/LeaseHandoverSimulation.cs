using PresenceTracker.Protocol.Handovers;

namespace PresenceTracker.Simulator;

/// <summary>A run in which nodes hand their leases over and stop, while backends renew, update and end them through any node.</summary>
internal sealed class LeaseHandoverSimulation
{
    /// <summary>Every seed of <see cref="Simulation"/> that is a multiple of this also runs a handover.</summary>
    public const ulong SeedInterval = 3;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x68616e64;

    private readonly Prng _prng;
    private readonly HandoverKind _kind;
    private readonly LeaseHandoverChecker _checker = new();
    private readonly SimulatedCluster _cluster;
    private readonly LeaseBackends _backends;

    private LeaseHandoverSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        _kind = _prng.Pick(Enum.GetValues<HandoverKind>());
        var options = SwarmOptions.Default(seed, nodes: _prng.Between(3, 5), shards: _prng.Between(1, 2));
        options = options with
        {
            HasTables = true,
            DelayMean = TimeSpan.FromMilliseconds(_prng.Pick<double>([0.3, 5])),
            Reporting = _prng.Chance(0.5) ? SimulatedReporter.OptionsOf(options) : null,
        };
        _cluster = new SimulatedCluster(options, [new DiffChecker(), new GhostChecker(), _checker], isTraced, trace);
        _cluster.Workload.Stop();
        _backends = new LeaseBackends(_cluster, _checker.Leases, _prng.Fork());
    }

    private enum HandoverKind
    {
        RollingRestart,
        ReceiverStops,
        ReceiverCrashes,
        SilentReceiver,
        LaggingReader,
        ShardCrashes,
        AllStop,
    }

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new LeaseHandoverSimulation(seed, isTraced, trace).Run();

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            var nodes = Enumerable.Range(0, _cluster.Options.Nodes).Select(_cluster.StartNode).ToList();
            RunUntil(() => nodes.TrueForAll(node => node.IsReady), "all nodes are ready");

            // With or without a handover, a lease that expires while its shard restarts counts as last seen at that moment.
            _backends.Populate(nodes[0], expiringShare: _kind == HandoverKind.ShardCrashes ? 0 : 0.1);
            _cluster.Events.Advance(LeaseBackends.AgeAtHandover);
            Play(nodes[0], [.. nodes.Skip(1).OrderByDescending(node => node.Directory.Self.Incarnation)]);
            RunUntil(() => _checker.Leases.Values.All(lease => _cluster.Events.Now > lease.ExpiresAt + Seconds(4)), "all leases are over");
            _checker.RequireLastSeen(_cluster);
        });
        _cluster.Coverage.Add($"lease handover: {_kind}");
        var elapsed = _cluster.Events.Elapsed * _cluster.Options.Nodes;
        return RunReport.Of(_cluster, failure?.In($"lease handover ({_kind}) at {_cluster.Events.Now}"), elapsed);
    }

    /// <param name="peers">In the order in which the stopping node tries them.</param>
    private void Play(SimulatedNode stopping, List<SimulatedNode> peers)
    {
        var receiver = peers[0];
        switch (_kind)
        {
            case HandoverKind.RollingRestart:
                Replace(stopping);
                Replace(receiver);
                stopping = _cluster.At(stopping.Slot)[0];
                break;
            case HandoverKind.ReceiverStops:
                Soon(() => Stop(receiver));
                break;
            case HandoverKind.ReceiverCrashes:
                _checker.MayLoseLeasesOf(receiver);
                Soon(() => receiver.End("crash"));
                break;
            case HandoverKind.SilentReceiver:
                var (from, to) = _prng.Chance(0.5) ? (stopping, receiver) : (receiver, stopping);
                Soon(() => Hold(from, to, _prng.Between(1.1, 2)));
                break;
            case HandoverKind.LaggingReader:
                // The reader must not get the new presences from a third node either.
                var until = _cluster.Events.Now + Seconds(_prng.Between(0.4, 0.9));
                _cluster.Network.ExtraDelay = (_, slot, envelope) =>
                    slot == peers[1].Slot && envelope.To == Part.Heartbeat && _cluster.Events.Now < until ? null : TimeSpan.Zero;
                break;
            case HandoverKind.ShardCrashes:
                _checker.IgnoreReadsOf(stopping);
                Soon(() => stopping.Shards[0].TryCrash(_prng));
                break;
            case HandoverKind.AllStop:
                _checker.MayLoseLeasesOf(stopping);
                peers.ForEach(_checker.MayLoseLeasesOf);
                peers.ForEach(peer => Soon(() => Stop(peer)));
                break;
        }

        Stop(stopping);
        RunUntil(() => !stopping.IsAlive, $"{stopping} has left");
    }

    private void Soon(Action fault) => _cluster.Events.After(_backends.NextDelay(), fault);

    private void Hold(SimulatedNode from, SimulatedNode to, double seconds) =>
        _cluster.Network.Hold(from.Slot, to.Slot, _cluster.Events.Now + Seconds(seconds), FaultKind.SlowLink);

    private void Replace(SimulatedNode node)
    {
        Stop(node);
        RunUntil(() => !node.IsAlive, $"{node} has left");
        _cluster.Events.Advance(Seconds(1));
        var next = _cluster.StartNode(node.Slot);
        RunUntil(() => next.IsReady, $"{next} is ready");
    }

    // Half of the applications still have work, so their node withdraws before it leaves.
    private void Stop(SimulatedNode node)
    {
        _cluster.Trace.Write(node, "stops");
        _backends.WriteSoon(node);
        Action next = _prng.Chance(0.5) ? Withdraw : Leave;
        HandOver(node, then: node.Reporter is { } reporter ? () => reporter.Stop(next) : next);

        void Withdraw()
        {
            node.Tell(Part.Coordinator, new MembershipInput.WithdrawalRequested());
            node.Reporter?.Drain();
            node.Schedule(Seconds(0.5), () => _backends.WriteSoon(node));
            node.Schedule(Seconds(1), Leave);
        }

        void Leave()
        {
            _backends.Avoid(node);
            node.Call(() => HandOver(node, node.Leave));
        }
    }

    private void HandOver(SimulatedNode node, Action then)
    {
        var (began, waiting) = (_cluster.Events.Now, node.Shards.Count);
        var limit = _kind is HandoverKind.AllStop or HandoverKind.RollingRestart ? 1.5 : 6;
        foreach (var shard in node.Shards)
            node.Tell(shard.Name, new LeaseHandoverRequested(() => node.Directory.Nodes, OnCompleted));

        void OnCompleted(int remaining)
        {
            if (_cluster.Events.Now - began > Seconds(limit))
                throw Failure($"the handover of {node} took {_cluster.Events.Now - began}");
            if (remaining > 0 && _kind is HandoverKind.RollingRestart or HandoverKind.ReceiverStops)
                throw Failure($"{node} counts {remaining} leases as lost");
            if (--waiting == 0)
                node.Call(then);
        }
    }

    private void RunUntil(Func<bool> condition, string description) =>
        _cluster.Events.RunUntil(
            () =>
            {
                _checker.TimePassed(_cluster);
                return condition();
            },
            Seconds(60),
            () => description,
            step: Seconds(0.25)
        );

    private CheckFailedException Failure(string details) => new(nameof(LeaseHandoverChecker), _checker.Rule, details);
}
