namespace PresenceTracker.Simulator.Faults;

/// <summary>Injects each enabled kind of fault at random intervals, until the fault phase ends.</summary>
internal sealed class FaultSchedule
{
    private readonly SimulatedCluster _cluster;
    private readonly Prng _prng;
    private readonly NetworkFaults _network;
    private readonly ProcessFaults _processes;
    private bool _isStopped;

    public FaultSchedule(SimulatedCluster cluster, Prng prng)
    {
        _cluster = cluster;
        _prng = prng;
        _network = new NetworkFaults(cluster, prng.Fork());
        _processes = new ProcessFaults(cluster, prng.Fork(), () => _isStopped);
    }

    public void Start()
    {
        foreach (var kind in _cluster.Options.Faults)
        {
            ScheduleNext(kind);
        }
    }

    /// <summary>Stops injecting faults, heals the network, and resumes paused processes.</summary>
    public void StopFaults()
    {
        _isStopped = true;
        _cluster.Trace.Write("all faults have ended");
        _cluster.Network.StopFaults();
        _processes.StopFaults();
    }

    /// <summary>Starts a process at each address that has none, except after a permanent crash.</summary>
    public void StartMissing() => _processes.StartMissing();

    private void ScheduleNext(FaultKind kind) => _cluster.Events.After(_prng.Exponential(_cluster.Options.FaultGap), () =>
        {
            if (_isStopped)
            {
                return;
            }

            if (_network.TryBegin(kind) || _processes.TryBegin(kind))
            {
                _cluster.Trace.Write($"fault: {kind}");
            }

            ScheduleNext(kind);
        });
}
