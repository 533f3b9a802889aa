namespace PresenceTracker.Simulator.Faults;

/// <summary>Injects scheduled faults into a simulated cluster, and records them in the history.</summary>
internal sealed class DisturbancePlayer(SimulatedCluster cluster, History history)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private int _inFlight;

    /// <summary>Whether a fault is active, or a restarted node is not ready yet.</summary>
    public bool IsBusy => _inFlight > 0;

    public void Begin(PlannedDisturbance fault)
    {
        _inFlight++;
        var began = cluster.Events.Elapsed;
        var node = cluster.At(fault.Node).Single();
        cluster.Trace.Write(node, $"fault: {fault}");
        switch (fault.Kind)
        {
            case DisturbanceKind.KillAndRestart or DisturbanceKind.KillAndRestartLate:
                node.End("killed");
                After(fault.Duration, Restart);
                break;
            case DisturbanceKind.TerminateAndRestart:
                node.HandOverLeases(then: node.Leave);
                When(() => !node.IsAlive, Restart);
                break;
            case DisturbanceKind.Suspend:
                node.Pause();
                After(fault.Duration, () =>
                {
                    node.Resume();
                    End();
                });
                break;
            default:
                int[] others = fault.Other is { } other
                    ? [other]
                    : [.. Enumerable.Range(0, cluster.Options.Nodes).Where(slot => slot != fault.Node)];
                Array.ForEach(others, end => Partition(fault.Node, end, isReset: fault.Kind == DisturbanceKind.ResetLink));
                After(fault.Duration, () =>
                {
                    Array.ForEach(others, end => Heal(fault.Node, end));
                    End();
                });
                break;
        }

        void Restart()
        {
            var next = cluster.StartNode(fault.Node);
            When(() => next.IsReady, End);
        }

        void End()
        {
            _inFlight--;
            cluster.Coverage.Add($"{fault.Kind}");
            history.Add(new Disturbance(fault.Kind, fault.Node, fault.Other, new Span(began, cluster.Events.Elapsed)));
        }
    }

    private void Partition(int one, int other, bool isReset)
    {
        cluster.Network.Block(one, other, FaultKind.Partition, isReset);
        cluster.Network.Block(other, one, FaultKind.Partition, isReset);
    }

    private void Heal(int one, int other)
    {
        cluster.Network.Unblock(one, other, FaultKind.Partition);
        cluster.Network.Unblock(other, one, FaultKind.Partition);
    }

    private void After(TimeSpan span, Action action) => cluster.Events.After(span, action);

    private void When(Func<bool> condition, Action action) => After(PollInterval, () =>
        {
            if (condition())
            {
                action();
            }
            else
            {
                When(condition, action);
            }
        });
}
