namespace PresenceTracker.Simulator;

/// <summary>
/// One run: first a phase with faults, in which nothing wrong may be shown; then no more faults, and all nodes must come to list the same,
/// stay so, and come to rest.
/// </summary>
internal sealed class Simulation
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StartsWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    // The presences of a node that is down leave 3 s later, and a lost seed is tried each second. The rest is for catching up.
    private static readonly TimeSpan CatchesUpWithin = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan RestFor = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan PushedWithin = TimeSpan.FromSeconds(2);

    private const int TrialsPerOrigin = 5;

    private readonly SimulatedCluster _cluster;
    private MonotonicTime _calmSince;
    private TimeSpan? _convergedAfter;
    private TimeSpan _nodeTime;

    private Simulation(SimulatedCluster cluster) => _cluster = cluster;

    // Two probes of a node are at most 2N - 1 periods apart, and the second may find that the first was lost. Before, whoever was slow
    // itself needs a success for each step back to its usual period. Then the longest suspicion.
    private TimeSpan DownWithin
    {
        get
        {
            var swim = _cluster.Options.Membership.Swim;
            var nodes = _cluster.Options.Nodes;
            // In an overlay a node that no neighbour is left of is found in one period of ten.
            var periods = _cluster.Options.IsOverlay ? 10 : 1;
            return (swim.ProtocolPeriod * ((2 * nodes * periods) + (swim.LocalHealthMax * (swim.LocalHealthMax + 1) / 2)))
                + swim.SuspicionMax(nodes);
        }
    }

    // Rounds stop some time after the last change, with a last one that may have begun by then.
    private TimeSpan RestsAfter =>
        (_cluster.Options.Gossip.IdleAfter * (_cluster.Options.IsOverlay ? DigestRounds.LinkedFactor : 1)) + (2 * Second);

    // A broadcast may be missing on several hops. One node after the other then asks for it, and each asks several neighbours.
    private static TimeSpan TrialTime => 5 * BroadcastOptions.GraftTimeoutMax;

    /// <param name="trace">Where the trace goes; null if it is only hashed.</param>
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
        // A node that was asked to leave while it stood still has a moment to do so.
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
        // A node that was down last is purged by then, and its replicas have left the digests.
        var purged = _cluster.Options.Membership.RemovedAfter + (2 * Second) + RestsAfter;
        var settled = _cluster.Events.Now;
        var idle = settled;
        while (_cluster.Events.Now - settled < purged || _cluster.Events.Now - idle < RestsAfter + Second)
        {
            if (_cluster.Running.Any(node => node.Reporter is { IsIdle: false }))
                idle = _cluster.Events.Now;

            // Messages from before the last fault may come late, also the first one of a node that is gone by now. A node that is slow
            // itself takes long to hear that a suspicion was refuted. A node asks suspected ones for their digest each second.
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
    /// Whether a node holds one as alive that is gone, doubts one that lives, or has missed a new epoch, of which the probes beyond the
    /// neighbours tell at last; fails once it has had its time.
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

    /// <summary>Where all nodes speak to neighbours only, two of them broadcast what changes nothing, again and again.</summary>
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
    /// Somebody joins at a node that speaks to all, and at one that speaks to its neighbours only, if there are such: all list that without
    /// waiting for digests. Only islands of an overlay may wait for those.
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

    /// <summary>Whatever has happened, what callers of any node say now comes to all who listen.</summary>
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
