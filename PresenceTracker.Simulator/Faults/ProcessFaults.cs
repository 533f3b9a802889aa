namespace PresenceTracker.Simulator.Faults;

/// <summary>Injects crashes, restarts, pauses, clock jumps and other process faults.</summary>
internal sealed class ProcessFaults(SimulatedCluster cluster, Prng prng, Func<bool> isStopped)
{
    private static readonly TimeSpan DowntimeMax = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan SlowFor = TimeSpan.FromSeconds(8);

    // Longer than the probe timeout.
    private static readonly TimeSpan SlownessMax = TimeSpan.FromSeconds(1);

    private readonly SortedSet<int> _permanentlyCrashed = [];
    private int _restartedSlot;

    /// <returns>False if the kind is not a process fault, or cannot be applied now.</returns>
    public bool TryBegin(FaultKind kind)
    {
        var running = cluster.Running.ToList();
        if (running.Count == 0)
        {
            return false;
        }

        var node = prng.Pick(running);
        switch (kind)
        {
            case FaultKind.RestartAtOnce when cluster.Options.Reporting is not null && prng.Chance(0.5):
                RestartAfterNextLocalJoinReport();
                return true;
            case FaultKind.RestartAtOnce:
                node.End("crash");
                Start(node.Slot, kind);
                return true;
            case FaultKind.RestartLate:
                node.End("crash");
                StartLater(node.Slot, kind);
                return true;
            case FaultKind.CrashForGood:
                return TryCrashPermanently(node);
            case FaultKind.CrashOfAll:
                EndAll(running);
                return true;
            case FaultKind.ClockSetBack:
                cluster.SetWallClock(node.Slot, -RandomClockJump());
                Restart(node, kind);
                return true;
            case FaultKind.ClockSetForward:
                cluster.SetWallClock(node.Slot, RandomClockJump());
                Restart(node, kind);
                return true;
            case FaultKind.ClockStep:
                cluster.StepWallClock(node.Slot, prng.Chance(0.5) ? RandomClockJump() : -RandomClockJump());
                return true;
            case FaultKind.ShardCrash:
                return TryCrashShard(node);
            case FaultKind.Pause:
                node.Pause();
                cluster.Events.After(PauseMax * prng.NextDouble(), node.Resume);
                return true;
            case FaultKind.SlowNode:
                node.Slowness = prng.Between(TimeSpan.FromMilliseconds(5), SlownessMax);
                cluster.Events.After(SlowFor, () => node.Slowness = TimeSpan.Zero);
                return true;
            case FaultKind.GracefulLeave:
                Leave(node);
                StartLater(node.Slot, kind);
                return true;
            case FaultKind.RollingRestart:
                return TryAdvanceRollingRestart(running);
            case FaultKind.SharedAddress:
                return TryShareAddress(node);
            default:
                return false;
        }
    }

    /// <summary>Returns all processes to normal speed. If several share an address, only the newest keeps running.</summary>
    public void StopFaults()
    {
        foreach (var node in cluster.Running.ToList())
        {
            node.Slowness = TimeSpan.Zero;
            node.Resume();
        }

        for (var slot = 0; slot < cluster.Options.Nodes; slot++)
        {
            foreach (var surplus in cluster.At(slot).SkipLast(1))
            {
                cluster.Coverage.Add("two processes at one address until the end");
                surplus.End("only one process may be here");
            }
        }
    }

    /// <summary>Restarts the stopped processes, as an operator would.</summary>
    public void StartMissing()
    {
        for (var slot = 0; slot < cluster.Options.Nodes; slot++)
        {
            if (cluster.At(slot).Count == 0 && !_permanentlyCrashed.Contains(slot))
            {
                cluster.StartNode(slot);
            }
        }
    }

    private void Restart(SimulatedNode node, FaultKind kind)
    {
        node.End("crash");
        if (prng.Chance(0.5))
        {
            Start(node.Slot, kind);
        }
        else
        {
            StartLater(node.Slot, kind);
        }
    }

    // A crash at a random time almost never falls between the report of a join and its replication.
    private void RestartAfterNextLocalJoinReport()
    {
        cluster.Receiver.Sent += OnSent;

        void OnSent(SimulatedNode node, IReadOnlyList<KeyEvent> events)
        {
            if (!events.Any(sent => sent is { ChangesKey: true, IsLeave: false } && sent.Presence.Node.Address == node.Address))
                return;

            cluster.Receiver.Sent -= OnSent;
            cluster.Events.After(TimeSpan.Zero, () =>
            {
                if (isStopped() || !node.IsAlive)
                    return;

                node.End("crash after a report");
                Start(node.Slot, FaultKind.RestartAtOnce);
            });
        }
    }

    private void StartLater(int slot, FaultKind kind) => StartWithin(DowntimeMax, slot, kind);

    private void StartWithin(TimeSpan max, int slot, FaultKind kind) => cluster.Events.After(max * prng.NextDouble(), () =>
        {
            if (!isStopped() && cluster.At(slot).Count == 0 && !_permanentlyCrashed.Contains(slot))
            {
                Start(slot, kind);
            }
        });

    /// <summary>Starts the replacement process, and counts the fault as having occurred.</summary>
    private void Start(int slot, FaultKind kind)
    {
        cluster.Coverage.Add(kind);
        cluster.StartNode(slot);
    }

    // Seed nodes must return, because a restarted node knows no other addresses.
    private bool TryCrashPermanently(SimulatedNode node)
    {
        if (node.Slot < cluster.Options.SeedNodes)
        {
            return false;
        }

        _permanentlyCrashed.Add(node.Slot);
        cluster.Coverage.Add(FaultKind.CrashForGood);
        foreach (var process in cluster.At(node.Slot))
        {
            process.End("permanent crash");
        }

        return true;
    }

    private void EndAll(List<SimulatedNode> running)
    {
        foreach (var node in running)
        {
            node.End("crash of all nodes");
            StartWithin(TimeSpan.FromSeconds(5), node.Slot, FaultKind.CrashOfAll);
        }
    }

    private bool TryCrashShard(SimulatedNode node) => node.Shards.Count > 0 && prng.Pick(node.Shards).TryCrash(prng);

    private bool TryAdvanceRollingRestart(List<SimulatedNode> running)
    {
        if (cluster.At(_restartedSlot).Count == 0)
        {
            Start(_restartedSlot, FaultKind.RollingRestart);
            return true;
        }

        if (running.Count(node => node is { LastSeen.IsLoaded: true, IsLeaving: false }) < cluster.Options.Nodes)
            return false;

        _restartedSlot = (_restartedSlot + 1) % cluster.Options.Nodes;
        Leave(cluster.At(_restartedSlot)[0]);
        return true;
    }

    private void Leave(SimulatedNode node)
    {
        cluster.Trace.Write(node, "is asked to leave");
        if (node.Reporter is { } reporter)
            reporter.Stop(then: node.Leave);
        else
            node.Leave();
    }

    private bool TryShareAddress(SimulatedNode node)
    {
        if (cluster.At(node.Slot).Count > 1)
        {
            return false;
        }

        var rival = cluster.StartNode(node.Slot);
        if (prng.Chance(0.5))
            ReportQuarantine(node, rival);
        return true;
    }

    /// <summary>Akka.Remote notifies the older process each time a peer rejects it in favor of the newer one.</summary>
    private void ReportQuarantine(SimulatedNode node, SimulatedNode rival) => cluster.Events.After(TimeSpan.FromSeconds(1), () =>
        {
            if (!node.IsAlive || !rival.IsAlive)
                return;

            node.Tell(Part.Monitor, new MembershipInput.AddressTakenOver());
            ReportQuarantine(node, rival);
        });

    private TimeSpan RandomClockJump() => prng.Chance(0.5) ? TimeSpan.FromHours(1) : TimeSpan.FromDays(365 * prng.NextDouble());
}
