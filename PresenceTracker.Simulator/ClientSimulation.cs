namespace PresenceTracker.Simulator;

/// <summary>
/// A run that checks only what clients see, like the random fault test for real Hosts. Backends maintain leases through five nodes with
/// default options, while one or two faults at a time alternate with quiet periods. At the end, all nodes must list exactly the backends'
/// leases.
/// </summary>
internal sealed class ClientSimulation
{
    private const int Nodes = 5;
    private const int ViolationsShown = 20;

    // The time around a fault is exempt from the history rules. A run that checks less than this share of the time proves too little.
    private const double CheckedFractionMin = 0.4;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x636c69656e7473;

    private static readonly TimeSpan FaultPhaseDuration = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LongestFault = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ConvergesWithin = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly History _history = new();
    private readonly SimulatedClients _clients;
    private readonly SimulatedCluster _cluster;
    private readonly DisturbancePlayer _player;
    private readonly DisturbanceSchedule _schedule;
    private TimeSpan? _convergedAfter;

    private ClientSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        var prng = new Prng(seed ^ Salt);
        _clients = new SimulatedClients(_history, prng.Fork());
        _cluster = new SimulatedCluster(
            SwarmOptions.Default(seed, Nodes) with
            {
                FaultPhaseDuration = FaultPhaseDuration,
            },
            [_clients],
            isTraced,
            trace
        );
        _cluster.Workload.Stop();
        _player = new DisturbancePlayer(_cluster, _history);
        _schedule = new DisturbanceSchedule(prng, Nodes, LongestFault);
    }

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new ClientSimulation(seed, isTraced, trace).Run();

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            RunFaultPhase();
            Converge();
        }) ?? CheckHistory();
        if (failure is not null)
        {
            foreach (var line in _history.Describe(_cluster.Events.Elapsed))
            {
                _cluster.Trace.Write(line);
            }

            _cluster.Trace.Write(failure.Message);
        }

        return RunReport.Of(_cluster, failure, _cluster.Events.Elapsed * Nodes, _convergedAfter) with
        {
            Replay = "replay --clients",
        };
    }

    /// <summary>Alternates faults and quiet periods, ending with a quiet period.</summary>
    private void RunFaultPhase()
    {
        for (var slot = 0; slot < Nodes; slot++)
        {
            _cluster.StartNode(slot);
        }

        AdvanceUntil("all nodes are ready", () =>
            _cluster.Running.All(node => node.IsReady) && Convergence.FalseSuspicion(_cluster) is null
        );
        _clients.Start(_cluster);
        var end = _cluster.Events.Now + FaultPhaseDuration;
        Advance(WarmUp);
        do
        {
            foreach (var fault in _schedule.Next())
            {
                _player.Begin(fault);
            }

            AdvanceUntil("the faults are over", () => !_player.IsBusy);
            Advance(_schedule.NextQuietPeriod());
        } while (_cluster.Events.Now < end);
        _clients.Stop();
    }

    private void Converge()
    {
        AdvanceUntil("all backend requests have completed", () => !_clients.AreBusy);
        _clients.Reconcile();
        var lastFault = _history.Disturbances.Max(disturbance => disturbance.Span.To);
        var missing = "backend requests are still pending";
        while (_cluster.Events.Elapsed - lastFault < ConvergesWithin)
        {
            Advance(PollInterval);
            missing = _clients.AreBusy ? missing : _clients.Difference(_cluster);
            if (missing is null)
            {
                _convergedAfter = _cluster.Events.Elapsed - lastFault;
                return;
            }
        }

        throw new CheckFailedException(nameof(Convergence), "all nodes converge on the backends' presences", missing);
    }

    private RunFailure? CheckHistory()
    {
        var result = HistoryResult.Of(_history, _cluster.Events.Elapsed);
        Record("writes", _history.Writes.Count);
        Record("writes acknowledged", _history.Writes.Count(write => write.IsAcknowledged));
        Record("joins shown", _history.Sessions.Sum(session => session.Shown.Count));
        Record("lists read", _history.Lists.Count);
        Record("seconds for which a node had to list a key", result.Lost.Required.TotalSeconds);
        Record("seconds for which a node had to list a key, judged", result.Lost.Checked.TotalSeconds);
        Record("seconds for which a node must not list an ended presence", result.Ghosts.Required.TotalSeconds);
        Record("seconds for which a node must not list an ended presence, judged", result.Ghosts.Checked.TotalSeconds);
        if (result.Violations.Count == 0 && Math.Min(result.Lost.CheckedFraction, result.Ghosts.CheckedFraction) < CheckedFractionMin)
        {
            return new RunFailure(
                $"only {result.Lost.CheckedFraction:P0} of the time was checked for lost presences, and "
                    + $"{result.Ghosts.CheckedFraction:P0} for ghosts; the minimum is {CheckedFractionMin:P0}",
                nameof(HistoryResult)
            );
        }

        return result.Violations is [var first, ..]
            ? new RunFailure(
                $"{result.Violations.Count} breaches:\n{string.Join('\n', result.Violations.Take(ViolationsShown))}",
                first.Rule
            )
            : null;

        void Record(string what, double count) => _cluster.Coverage.Add(what, (long)count);
    }

    private void Advance(TimeSpan span) => _cluster.Events.Advance(span);

    private void AdvanceUntil(string what, Func<bool> condition)
    {
        var begin = _cluster.Events.Now;
        while (!condition())
        {
            if (_cluster.Events.Now - begin > WaitTimeout)
                throw new CheckFailedException(nameof(ClientSimulation), what, $"timed out after {WaitTimeout}");
            Advance(PollInterval);
        }
    }
}
