namespace PresenceTracker.Simulator;

/// <summary>
/// One simulation run. Faults are injected while the checkers verify their invariants. The faults then stop, and the nodes must converge,
/// stay converged and become idle.
/// </summary>
internal sealed class Simulation
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StartsWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    // Covers the 3 s leave grace of a down node's presences, the retry of a lost seed, and catching up.
    private static readonly TimeSpan CatchesUpWithin = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan IdleDuration = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan PushedWithin = TimeSpan.FromSeconds(2);

    private const int TestBroadcastsPerOrigin = 5;

    private readonly SimulatedCluster _cluster;
    private MonotonicTime _faultsEndedAt;
    private TimeSpan? _convergedAfter;
    private TimeSpan _nodeTime;

    private Simulation(SimulatedCluster cluster) => _cluster = cluster;

    // The longest failure detection. A node that was slow first returns to its normal probe rate, one step per successful probe. Two probes
    // of the same peer are then at most 2N - 1 periods apart, and the longest suspicion timeout follows.
    private TimeSpan DownWithin
    {
        get
        {
            var swim = _cluster.Options.Membership.Swim;
            var nodes = _cluster.Options.Nodes;
            // In an overlay, nodes that are not neighbours are probed only in every tenth period.
            var periods = _cluster.Options.IsOverlay ? 10 : 1;
            return (swim.ProtocolPeriod * ((2 * nodes * periods) + (swim.LocalHealthMax * (swim.LocalHealthMax + 1) / 2)))
                + swim.SuspicionMax(nodes);
        }
    }

    // Digest rounds stop some time after the last change. The extra seconds let the last round finish.
    private TimeSpan IdleAfter =>
        (_cluster.Options.Gossip.IdleAfter * (_cluster.Options.IsOverlay ? DigestRounds.OverlaySlowdown : 1)) + (2 * Second);

    // A broadcast may need a repair on several hops in sequence, and each node may have to try several neighbours.
    private static TimeSpan TestBroadcastTime => 5 * BroadcastOptions.GraftTimeoutMax;

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null)
    {
        var report = RunWith(SwarmOptions.Draw(seed), isTraced, trace);
        if (report.HasPassed && seed % DepartureSimulation.SeedInterval == 0)
            Include(DepartureSimulation.Run(seed, isTraced, trace));
        if (report.HasPassed && seed % StallSimulation.SeedInterval == 0)
            Include(StallSimulation.Run(seed, isTraced, trace));
        if (report.HasPassed && seed % LeaseHandoverSimulation.SeedInterval == 0)
            Include(LeaseHandoverSimulation.Run(seed, isTraced, trace));
        if (report.HasPassed && seed % LeaseOrderSimulation.SeedInterval == 0)
            Include(LeaseOrderSimulation.Run(seed, isTraced, trace));
        if (report.HasPassed && seed % LeaseClockSimulation.SeedInterval == 0)
            Include(LeaseClockSimulation.Run(seed, isTraced, trace));
        if (report.HasPassed && seed % RemovalSimulation.SeedInterval == 0)
            Include(RemovalSimulation.Run(seed, isTraced, trace));
        if (report.HasPassed && seed % StartupSimulation.SeedInterval == 0)
            Include(StartupSimulation.Run(seed, isTraced, trace));
        if (report.HasPassed && seed % RoomStateSimulation.SeedInterval == 0)
            Include(RoomStateSimulation.Run(seed, isTraced, trace));
        if (report.HasPassed && seed % RoomOrderSimulation.SeedInterval == 0)
            Include(RoomOrderSimulation.Run(seed, isTraced, trace));
        if (report.HasPassed && seed % AdmissionSimulation.SeedInterval == 0)
            Include(AdmissionSimulation.Run(seed, isTraced, trace));
        return report;

        void Include(RunReport extra)
        {
            report.Coverage.Add(extra.Coverage);
            report = extra.HasPassed ? report : extra;
        }
    }

    public static RunReport RunWith(SwarmOptions options, bool isTraced = false, TextWriter? trace = null)
    {
        var (deadline, outsiders) = (new RecoveryDeadline(), new OutsiderReports());
        var cluster = new SimulatedCluster(
            options,
            [
                new DiffChecker(),
                new GhostChecker(),
                new InvisibilityChecker(),
                new LostChecker(),
                new ResurrectionChecker(),
                new ReturnChecker(),
                new HoldChecker(),
                new ContextChecker(),
                new MessageChecker(),
                new NoticeChecker(),
                deadline,
                new BanChecker(deadline),
                new LastSeenChecker(deadline),
                new HandoverChecker(),
                new StoreChecker(),
                new MemoryChecker(),
                new MembershipChecker(),
                new LeaseChecker(),
                new LoginChecker(),
                new AttemptChecker(),
                new IdleChecker(),
                new OverlayChecker(),
                new AnswerChecker(),
                new ReadyChecker(),
                outsiders,
                new ReceiverChecker(deadline, outsiders),
                new EventIdChecker(),
                new BacklogChecker(),
            ],
            isTraced,
            trace
        );
        return new Simulation(cluster).Run();
    }

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            RunFaultPhase();
            Converge();
            RunIdlePhase();
        });
        if (failure is not null)
        {
            var faultsEnded = _faultsEndedAt > default(MonotonicTime) ? $", no faults since {_faultsEndedAt}" : "";
            failure = failure with { Message = $"at {_cluster.Events.Now}{faultsEnded}: {failure.Message}" };
            _cluster.Trace.Write(failure.Message);
        }

        return RunReport.Of(_cluster, failure, _nodeTime, _convergedAfter);
    }

    private void RunFaultPhase()
    {
        _cluster.Trace.Write(_cluster.Options.ToString());
        for (var slot = 0; slot < _cluster.Options.Nodes; slot++)
        {
            var at = slot;
            _cluster.Events.After(StartsWithin * slot / _cluster.Options.Nodes, () => _cluster.StartNode(at));
        }

        _cluster.Faults.Start();
        _cluster.Workload.Start();
        _cluster.BanModerator.Start();
        new LoginWorkload(_cluster).Start();
        new ReconnectWorkload(_cluster).Start();
        _cluster.Receiver.StartFaults();
        Advance(StartsWithin + _cluster.Options.FaultPhaseDuration, Second);
        _cluster.Workload.Stop();
        _cluster.Faults.StopFaults();
        _cluster.Receiver.EndFaults();
        _faultsEndedAt = _cluster.Events.Now;
    }

    private void Converge()
    {
        // Let a node that was asked to leave during a pause finish leaving.
        Advance(PollInterval, PollInterval);
        var missing = "not checked";
        while (_cluster.Events.Now - _faultsEndedAt < DownWithin + CatchesUpWithin)
        {
            // A node that is still stopping has yet to be replaced.
            _cluster.Faults.StartMissing();
            var isStopping = _cluster.Running.Any(node => node.IsLeaving || node.Reporter is { IsStopping: true });
            Advance(PollInterval, PollInterval);
            missing = isStopping ? "a node is still stopping" : Convergence.Missing(_cluster);
            if (missing is null)
            {
                _convergedAfter = _cluster.Events.Now - _faultsEndedAt;
                _cluster.Trace.Write("converged");

                // A ban from a node with a fast clock expires that much later on the others.
                if (_cluster.Options.ClockSkews is { IsEmpty: false } skews)
                    Advance(skews.Max() - skews.Min(), Second);
                return;
            }
        }

        throw new CheckFailedException(nameof(Convergence), "all nodes converge", missing!);
    }

    private void RunIdlePhase()
    {
        // The time until the last down node is purged and its replicas are gone from the digests.
        var purgeTime = _cluster.Options.Membership.RemovedAfter + (2 * Second) + IdleAfter;
        var settled = _cluster.Events.Now;
        var idle = settled;
        while (_cluster.Events.Now - settled < purgeTime || _cluster.Events.Now - idle < IdleAfter + Second)
        {
            if (HasQueuedMessages(purgeTime) || IsHolding() || _cluster.Running.Any(node => node.Reporter is { IsIdle: false }))
                idle = _cluster.Events.Now;

            // Restart the wait while membership is still changing. Delayed messages can introduce a node that has since stopped, and slow
            // nodes learn of refutations late. Suspects are asked for a digest every second, so such a cluster is not idle.
            if (
                IsUnsettled(_cluster.Events.Now - _faultsEndedAt, purgeTime)
                || _cluster.Running.Any(node => node.Reporter is { IsSettled: false })
            )
            {
                settled = _cluster.Events.Now;
            }

            Advance(Second, Second);
        }

        _cluster.Check(checker => checker.IdleBegan(_cluster));
        Advance(IdleDuration, Second);
        _cluster.Check(checker => checker.IdleEnded(_cluster));
        CheckBroadcastTree();
        if (Convergence.Missing(_cluster) is { } missing)
        {
            throw new CheckFailedException(nameof(Convergence), "the cluster stays converged", missing);
        }

        CheckPush();
        CheckMessages();
    }

    /// <summary>
    /// Whether a node has not yet detected a failure, cleared a false suspicion or learned of a new epoch. Throws if that is overdue.
    /// </summary>
    private bool IsUnsettled(TimeSpan sinceLastFault, TimeSpan purgeTime)
    {
        var undetected = Convergence.UndetectedFailure(_cluster);
        if (undetected is not null && sinceLastFault > DownWithin + CatchesUpWithin)
        {
            throw new CheckFailedException(nameof(Convergence), "failed nodes are marked down in time", undetected);
        }

        var suspected = Convergence.FalseSuspicion(_cluster);
        if (suspected is not null && sinceLastFault > purgeTime + DownWithin + CatchesUpWithin)
        {
            throw new CheckFailedException(nameof(Convergence), "running nodes are marked up in time", suspected);
        }

        var unknownReplica = Convergence.UnknownReplica(_cluster);
        if (unknownReplica is not null && sinceLastFault > purgeTime + DownWithin + CatchesUpWithin)
        {
            throw new CheckFailedException(nameof(Convergence), "every shard is known in time", unknownReplica);
        }

        return undetected is not null || suspected is not null || unknownReplica is not null;
    }

    /// <summary>Whether the users of a departed node are still held. Throws if their end is overdue.</summary>
    private bool IsHolding()
    {
        var held = Convergence.HeldPresence(_cluster);
        if (held is not null && _cluster.Events.Now - _faultsEndedAt > DownWithin + CatchesUpWithin + HoldChecker.HoldMax)
            throw new CheckFailedException(nameof(Convergence), "holds end in time", held);

        return held is not null;
    }

    /// <summary>With a tiny send window, the workload's messages can outlast it by many seconds. Throws if they are overdue.</summary>
    private bool HasQueuedMessages(TimeSpan purgeTime)
    {
        var sender = _cluster.Running.FirstOrDefault(node => node.Delivery.QueuedBytes > 0);
        if (sender is not null && _cluster.Events.Now - _faultsEndedAt > purgeTime + DownWithin + CatchesUpWithin)
        {
            var queued = $"{sender} has {sender.Delivery.QueuedBytes} bytes left";
            throw new CheckFailedException(nameof(Convergence), "message queues drain in time", queued);
        }

        return sender is not null;
    }

    /// <summary>If all nodes use the overlay, sends empty broadcasts from two of them to test the broadcast tree.</summary>
    private void CheckBroadcastTree()
    {
        var nodes = _cluster.Running.ToList();
        if (nodes.Count < 2 || !nodes.TrueForAll(node => node.Overlay is { IsActive: true }))
            return;

        foreach (var origin in new[] { nodes[0], nodes[^1] })
        {
            for (var trial = 0; trial < TestBroadcastsPerOrigin; trial++)
            {
                _cluster.Check(checker => checker.TestBroadcastBegan(origin));
                var empty = new MembershipMessage.Announcement(origin.Monitor.Self, []);
                origin.Tell(Part.Overlay, new MembershipEffect.Broadcast(empty));
                Advance(TestBroadcastTime, Second);
                _cluster.Check(checker => checker.TestBroadcastEnded(origin));
            }
        }

        _cluster.Check(checker => checker.AllTestBroadcastsEnded());
    }

    /// <summary>
    /// Checks that a new presence replicates without waiting for digests, from one full-mesh node and one overlay node if they exist. Nodes
    /// in a disconnected part of the overlay are exempt.
    /// </summary>
    private void CheckPush()
    {
        if (!_cluster.Options.Gossip.PushEnabled)
            return;

        if (_cluster.Running.DistinctBy(node => node.Overlay!.IsActive).Count() > 1)
            _cluster.Coverage.Add("pushed while only some nodes use the overlay");
        foreach (var origin in _cluster.Running.DistinctBy(node => node.Overlay!.IsActive).OrderBy(node => node.Overlay!.IsActive).ToList())
        {
            _cluster.Workload.Join(origin);
            Advance(PushedWithin, PushedWithin);
            var linked = OverlayChecker.LinkedTo(origin);
            var recipients = _cluster.Running.Where(node =>
                !origin.Overlay!.IsActive || node.Overlay!.ActiveView.Count == 0 || linked.Contains(node.ProcessId)
            );
            if (Convergence.Missing(_cluster, recipients) is { } missing)
            {
                throw new CheckFailedException(nameof(Convergence), $"a change at {origin} reaches all nodes immediately", missing);
            }
        }
    }

    /// <summary>Checks that an application message from each node reaches all subscribers.</summary>
    private void CheckMessages()
    {
        var nodes = _cluster.Running.ToList();
        for (var group = 0UL; group < (ulong)_cluster.Options.Topics; group++)
        {
            nodes.ForEach(node => node.Delivery.Send(group, bytes: 10));
            Advance(PushedWithin, PushedWithin);
            foreach (
                var (node, sender) in nodes.SelectMany(node =>
                    nodes.Where(other => other != node && node.Delivery.IsIn(group)).Select(other => (node, other))
                )
            )
            {
                _cluster.Coverage.Add("message awaited");
                if (node.Delivery.LastFrom(sender) == sender.Delivery.LastSent)
                    continue;

                throw new CheckFailedException(
                    nameof(MessageChecker),
                    "a message reaches all subscribers",
                    $"{node} has {node.Delivery.LastFrom(sender)} of {sender}, which has sent {sender.Delivery.LastSent}"
                );
            }
        }
    }

    private void Advance(TimeSpan span, TimeSpan step)
    {
        var end = _cluster.Events.Now + span;
        while (_cluster.Events.Now < end)
        {
            var next = _cluster.Events.Now + step;
            _cluster.Events.RunUntil(next < end ? next : end);
            _nodeTime += step * _cluster.Running.Count();
            _cluster.Check(checker => checker.TimePassed(_cluster));
        }
    }
}
