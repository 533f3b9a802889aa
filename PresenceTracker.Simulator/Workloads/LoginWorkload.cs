namespace PresenceTracker.Simulator.Workloads;

/// <summary>In half of the runs, logs two accounts in repeatedly on random nodes. Their limits are one and two sessions.</summary>
internal sealed class LoginWorkload(SimulatedCluster cluster)
{
    // An arbitrary number that gives this workload its own random sequence.
    private const ulong Salt = 0x6c6f67696e;
    private const int Bursts = 8;

    private static readonly TimeSpan BurstDurationMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LeaveGrace = TimeSpan.FromSeconds(3);

    private readonly Prng _prng = new(cluster.Options.Seed ^ Salt);

    public void Start()
    {
        if (_prng.Chance(0.5))
            return;

        for (var burst = 0; burst < Bursts; burst++)
        {
            var sessionsMax = 1 + (burst % 2);
            var start = cluster.Options.FaultPhaseDuration * _prng.NextDouble();
            var duration = _prng.Chance(0.5) ? TimeSpan.Zero : BurstDurationMax;
            for (var login = 0; login <= sessionsMax; login++)
                cluster.Events.After(start + (duration * _prng.NextDouble()), () => LogIn(sessionsMax));
        }
    }

    private void LogIn(int sessionsMax)
    {
        var nodes = cluster.Running.Where(node => node.Shards.Count > 0 && !node.IsPaused).ToList();
        if (nodes.Count == 0)
            return;

        var (node, topic) = (_prng.Pick(nodes), $"topic{_prng.Next(cluster.Options.Topics)}");
        node.Logins.LogIn(topic, $"account{sessionsMax}", sessionsMax, _prng.Chance(0.7) ? LeaveGrace : TimeSpan.Zero);
    }
}
