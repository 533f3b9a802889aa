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

    private static readonly TimeSpan RestFor = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan PushedWithin = TimeSpan.FromSeconds(2);

    private const int TrialsPerOrigin = 5;

    private readonly SimulatedCluster _cluster;
    private MonotonicTime _calmSince;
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
    private TimeSpan RestsAfter =>
        (_cluster.Options.Gossip.IdleAfter * (_cluster.Options.IsOverlay ? DigestRounds.LinkedFactor : 1)) + (2 * Second);

    // A broadcast may need a repair on several hops in sequence, and each node may have to try several neighbours.
    private static TimeSpan TrialTime => 5 * BroadcastOptions.GraftTimeoutMax;

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null)
    {
        var options = SwarmOptions.Draw(seed);
        var (deadline, excuses) = (new RecoveryDeadline(), new ReceiverExcuses());
        var cluster = new SimulatedCluster(
            options,
            [
                new DiffChecker(),
                new GhostChecker(),
                new LostChecker(),
                new ResurrectionChecker(),
                new ContextChecker(),
                new MessageChecker(),
                deadline,
                new BanChecker(deadline),
                new LastSeenChecker(deadline),
                new MemoryChecker(),
                new MembershipChecker(),
                new LeaseChecker(),
                new RestChecker(),
                new OverlayChecker(),
                new AnswerChecker(),
                new ReadyChecker(),
                excuses,
                new ReceiverChecker(deadline, excuses),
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
            Misbehave();
            Converge();
            Rest();
        });
        if (failure is not null)
        {
            var calm = _calmSince > default(MonotonicTime) ? $", no faults since {_calmSince}" : "";
            failure = failure with { What = $"at {_cluster.Events.Now}{calm}: {failure.What}" };
            _cluster.Trace.Write(failure.What);
        }

        return new RunReport(
            _cluster.Options,
            failure?.What,
            failure?.FoundBy,
            _convergedAfter,
            _nodeTime,
            _cluster.Events.HandledCount,
            _cluster.Marks,
            _cluster.Trace.Hash
        );
    }

    private void Misbehave()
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
        _cluster.Receiver.StartFaults();
        Pass(StartsWithin + _cluster.Options.FaultyTime, Second);
        _cluster.Workload.Stop();
        _cluster.Faults.Calm();
        _cluster.Receiver.Calm();
        _calmSince = _cluster.Events.Now;
    }

    private void Converge()
    {
        // Let a node that was asked to leave during a pause finish leaving.
        Pass(PollInterval, PollInterval);
        var missing = "not checked";
        while (_cluster.Events.Now - _calmSince < DownWithin + CatchesUpWithin)
        {
            _cluster.Faults.StartMissing();
            Pass(PollInterval, PollInterval);
            missing = Convergence.Missing(_cluster);
            if (missing is null)
            {
                _convergedAfter = _cluster.Events.Now - _calmSince;
                _cluster.Trace.Write("converged");
                return;
            }
        }

        throw new CheckFailedException(nameof(Convergence), "all nodes converge", missing!);
    }

    private void Rest()
    {
        // The time until the last down node is purged and its replicas are gone from the digests.
        var purged = _cluster.Options.Membership.RemovedAfter + (2 * Second) + RestsAfter;
        var settled = _cluster.Events.Now;
        var idle = settled;
        while (_cluster.Events.Now - settled < purged || _cluster.Events.Now - idle < RestsAfter + Second)
        {
            if (_cluster.Running.Any(node => node.Reporter is { IsIdle: false }))
                idle = _cluster.Events.Now;

            // Restart the wait while membership is still changing. Delayed messages can introduce a node that has since stopped, and slow
            // nodes learn of refutations late. Suspects are asked for a digest every second, so such a cluster is not idle.
            if (
                IsUnsettled(_cluster.Events.Now - _calmSince, purged) || _cluster.Running.Any(node => node.Reporter is { IsSettled: false })
            )
            {
                settled = _cluster.Events.Now;
            }

            Pass(Second, Second);
        }

        _cluster.Check(checker => checker.RestBegan(_cluster));
        Pass(RestFor, Second);
        _cluster.Check(checker => checker.AtRest(_cluster));
        TryTree();
        if (Convergence.Missing(_cluster) is { } missing)
        {
            throw new CheckFailedException(nameof(Convergence), "the cluster stays converged", missing);
        }

        TryPush();
        TryMessages();
    }

    /// <summary>
    /// Whether a node has not yet detected a failure, cleared a false suspicion or learned of a new epoch. Throws if that is overdue.
    /// </summary>
    private bool IsUnsettled(TimeSpan calmFor, TimeSpan purged)
    {
        var undead = Convergence.Undead(_cluster);
        if (undead is not null && calmFor > DownWithin + CatchesUpWithin)
        {
            throw new CheckFailedException(nameof(Convergence), "failed nodes are marked down in time", undead);
        }

        var suspected = Convergence.Suspected(_cluster);
        if (suspected is not null && calmFor > purged + DownWithin + CatchesUpWithin)
        {
            throw new CheckFailedException(nameof(Convergence), "running nodes are marked up in time", suspected);
        }

        var unheard = Convergence.Unheard(_cluster);
        if (unheard is not null && calmFor > purged + DownWithin + CatchesUpWithin)
        {
            throw new CheckFailedException(nameof(Convergence), "every shard is known in time", unheard);
        }

        return undead is not null || suspected is not null || unheard is not null;
    }

    /// <summary>If all nodes use the overlay, sends empty broadcasts from two of them to test the broadcast tree.</summary>
    private void TryTree()
    {
        var nodes = _cluster.Running.ToList();
        if (nodes.Count < 2 || !nodes.TrueForAll(node => node.Overlay is { IsPartial: true }))
            return;

        foreach (var origin in new[] { nodes[0], nodes[^1] })
        {
            for (var trial = 0; trial < TrialsPerOrigin; trial++)
            {
                _cluster.Check(checker => checker.TrialBegan(origin));
                var nothing = new MembershipMessage.Announcement(origin.Monitor.Self, []);
                origin.Tell(Part.Overlay, new MembershipEffect.Broadcast(nothing));
                Pass(TrialTime, Second);
                _cluster.Check(checker => checker.TrialEnded(origin));
            }
        }

        _cluster.Check(checker => checker.TrialsEnded());
    }

    /// <summary>
    /// Checks that a new presence replicates without waiting for digests, from one full-mesh node and one overlay node if they exist. Nodes
    /// in a disconnected part of the overlay are exempt.
    /// </summary>
    private void TryPush()
    {
        if (!_cluster.Options.Gossip.PushEnabled)
            return;

        if (_cluster.Running.DistinctBy(node => node.Overlay!.IsPartial).Count() > 1)
            _cluster.Marks.Add("pushed while only some nodes use the overlay");
        foreach (
            var origin in _cluster.Running.DistinctBy(node => node.Overlay!.IsPartial).OrderBy(node => node.Overlay!.IsPartial).ToList()
        )
        {
            _cluster.Workload.Join(origin);
            Pass(PushedWithin, PushedWithin);
            var linked = OverlayChecker.LinkedTo(origin);
            var told = _cluster.Running.Where(node =>
                !origin.Overlay!.IsPartial || node.Overlay!.ActiveView.Count == 0 || linked.Contains(node.ProcessId)
            );
            if (Convergence.Missing(_cluster, told) is { } missing)
            {
                throw new CheckFailedException(nameof(Convergence), $"a change at {origin} reaches all nodes immediately", missing);
            }
        }
    }

    /// <summary>Checks that an application message from each node reaches all subscribers.</summary>
    private void TryMessages()
    {
        var nodes = _cluster.Running.ToList();
        for (var group = 0UL; group < (ulong)_cluster.Options.Topics; group++)
        {
            nodes.ForEach(node => node.Delivery.Send(group, bytes: 10));
            Pass(PushedWithin, PushedWithin);
            foreach (
                var (node, sender) in nodes.SelectMany(node =>
                    nodes.Where(other => other != node && node.Delivery.IsIn(group)).Select(other => (node, other))
                )
            )
            {
                _cluster.Marks.Add("message awaited");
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

    private void Pass(TimeSpan span, TimeSpan step)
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
