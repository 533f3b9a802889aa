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
    private readonly SlowReceiverChecker _receiverChecker;
    private readonly SimulatedCluster _cluster;
    private readonly LeaseBackends _backends;

    private LeaseHandoverSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        _kind = _prng.Pick(Enum.GetValues<HandoverKind>());
        var hasSlowReceiver = _kind == HandoverKind.SlowWebhook;
        var options = SwarmOptions
            .Default(seed, nodes: hasSlowReceiver ? 2 : _prng.Between(3, 5), shards: _prng.Between(1, 2))
            .WithDrawnFlushWindow();
        options = options with
        {
            HasTables = true,
            BacklogShare = SwarmOptions.BacklogShareOf(seed),
            DelayMean = TimeSpan.FromMilliseconds(_prng.Pick<double>([0.3, 5])),
            Reporting = hasSlowReceiver || _prng.Chance(0.5) ? SimulatedReporter.OptionsOf(options) : null,
        };
        _receiverChecker = new SlowReceiverChecker(_checker.Leases);
        Checker[] checkers =
        [
            new DiffChecker(),
            new GhostChecker(),
            _checker,
            new ComebackChecker(_checker.IsUndisturbed),
            _receiverChecker,
        ];
        _cluster = new SimulatedCluster(options, [.. checkers], isTraced, trace);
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
        TracksAndEnds,
        JobCrashes,
        JobLeaves,
        SlowWebhook,

        /// <summary>The holder crashes instead of stopping, so the others adopt its leases.</summary>
        HolderCrashes,

        /// <summary>Like that, but one survivor has received none of the leases.</summary>
        HolderCrashesUnseen,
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

            if (_kind == HandoverKind.SlowWebhook)
                PlayWithSlowWebhook(nodes[0], nodes[1]);
            else if (_kind is HandoverKind.HolderCrashes or HandoverKind.HolderCrashesUnseen)
                PlayWithCrash(nodes[0], nodes[1]);
            else
                PlayWithBackends(nodes[0], [.. nodes.Skip(1).OrderByDescending(node => node.Directory.Self.Incarnation)]);
            RunUntil(
                () => _checker.Leases.Values.All(lease => _cluster.Events.Now > lease.ExpiresAt + lease.Lateness + Seconds(4)),
                "all leases are over"
            );
            _checker.RequireLastSeen(_cluster);
        });
        _cluster.Coverage.Add($"lease handover: {_kind}");
        var elapsed = _cluster.Events.Elapsed * _cluster.Options.Nodes;
        return RunReport.Of(_cluster, failure?.In($"lease handover ({_kind}) at {_cluster.Events.Now}"), elapsed);
    }

    // If each move were an event, the second node would stop with a backlog that the new one has never seen.
    private void PlayWithSlowWebhook(SimulatedNode restarted, SimulatedNode stopping)
    {
        _cluster.Receiver.RequestTime = Seconds(1);
        _backends.PopulateQuietly(600, duration: Seconds(60));
        RunUntil(() => !_receiverChecker.MissingAt(_cluster.Receiver).Any() && IsReported(), "the receiver has all leases");
        _receiverChecker.Begin(_cluster);

        Replace(restarted);
        _cluster.Events.Advance(Seconds(_prng.Between(1.0, 5)));
        Stop(stopping);
        RunUntil(() => !stopping.IsAlive, $"{stopping} has left");
        _backends.PopulateQuietly(5, duration: Seconds(20));
        var until = _cluster.Events.Now + Seconds(12);
        RunUntil(() => _cluster.Events.Now > until, "the new leases are reported");
        _receiverChecker.End(_cluster.Running.Single());

        bool IsReported() => _cluster.Running.All(node => node.Reporter!.IsSettled);
    }

    private void PlayWithCrash(SimulatedNode holder, SimulatedNode survivor)
    {
        if (_kind == HandoverKind.HolderCrashesUnseen)
        {
            _checker.IgnoreReadsOf(survivor);
            _cluster.Network.ExtraDelay = (_, slot, envelope) =>
                slot == survivor.Slot && envelope.To == Part.Heartbeat ? null : TimeSpan.Zero;
        }

        _backends.Populate(holder, expiringShare: 0);
        _cluster.Events.Advance(Seconds(_prng.Between(1.0, 2)));
        Crash(holder);
        RunUntil(() => Convergence.UndetectedFailure(_cluster) is null, "the crash is detected");
        _cluster.Network.ExtraDelay = (_, _, _) => TimeSpan.Zero;
    }

    private void Crash(SimulatedNode node)
    {
        node.End("crash");
        _checker.AllowForAdoption(node);
    }

    /// <param name="peers">Newest first.</param>
    private void PlayWithBackends(SimulatedNode stopping, List<SimulatedNode> peers)
    {
        // With or without a handover, a lease that expires while its shard restarts counts as last seen at that moment.
        _backends.Populate(stopping, expiringShare: _kind == HandoverKind.ShardCrashes ? 0 : 0.1);
        TrackAndEndSoon();
        _cluster.Events.Advance(LeaseBackends.AgeAtHandover);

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
                Soon(() => Crash(receiver));
                break;
            case HandoverKind.SilentReceiver:
                var (from, to) = _prng.Chance(0.5) ? (stopping, receiver) : (receiver, stopping);
                Soon(() => Hold(from, to, _prng.Between(1.1, 2)));
                Soon(() => _backends.RenewBriefly(stopping));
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
            case HandoverKind.TracksAndEnds:
                TrackAndEndSoon();
                break;
            case HandoverKind.JobCrashes or HandoverKind.JobLeaves:
                // The job has no backends, so it could get a lease only in the handover. As the newest node, it is asked first.
                _backends.Avoid(receiver);
                foreach (var shard in receiver.Shards)
                    shard.OptOutOfHandovers();
                if (_kind == HandoverKind.JobLeaves)
                    Soon(receiver.Leave);
                TrackAndEndSoon();
                break;
        }

        Stop(stopping);
        RunUntil(() => !stopping.IsAlive, $"{stopping} has left");
        if (_kind == HandoverKind.JobCrashes)
            receiver.End("crash");
    }

    private void TrackAndEndSoon()
    {
        for (var count = 0; count < 5; count++)
            Soon(_backends.TrackAndEnd);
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
        WriteSoon(node);
        Action next = _prng.Chance(0.5) ? Withdraw : Leave;
        HandOver(node, then: node.Reporter is { } reporter ? () => reporter.Stop(next) : next);

        void Withdraw()
        {
            node.Tell(Part.Coordinator, new MembershipInput.WithdrawalRequested());
            node.Reporter?.Drain();
            node.Schedule(Seconds(0.5), () => WriteSoon(node));
            node.Schedule(Seconds(1), Leave);
        }

        void Leave()
        {
            _backends.Avoid(node);
            node.Call(() => HandOver(node, node.Leave));
        }
    }

    private void WriteSoon(SimulatedNode stopping)
    {
        if (_kind != HandoverKind.SlowWebhook)
            _backends.WriteSoon(stopping);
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
            if (
                remaining > 0
                && _kind
                    is HandoverKind.RollingRestart
                        or HandoverKind.ReceiverStops
                        or HandoverKind.TracksAndEnds
                        or HandoverKind.JobCrashes
            )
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
                _receiverChecker.TimePassed(_cluster);
                return condition();
            },
            Seconds(60),
            () => description,
            step: Seconds(0.25)
        );

    private CheckFailedException Failure(string details) => new(nameof(LeaseHandoverChecker), _checker.Rule, details);
}
