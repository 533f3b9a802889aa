namespace PresenceTracker.Simulator.Workloads;

/// <summary>
/// In half of the runs, logs two accounts in repeatedly on random nodes. Their limits are one and two sessions. Further accounts reload a
/// page while they are at their limit, which must replace nothing.
/// </summary>
internal sealed class LoginWorkload(SimulatedCluster cluster)
{
    // An arbitrary number that gives this workload its own random sequence.
    private const ulong Salt = 0x6c6f67696e;
    private const int Bursts = 8;
    private const int Reloads = 4;

    private static readonly TimeSpan BurstDurationMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ReloadStepMax = TimeSpan.FromMilliseconds(500);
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
                cluster.Events.After(start + (duration * _prng.NextDouble()), () => LogIn($"account{sessionsMax}", sessionsMax));
        }

        foreach (var key in Enumerable.Range(0, Reloads).Select(number => $"reloading{number}"))
            cluster.Events.After(cluster.Options.FaultPhaseDuration * _prng.NextDouble(), () => ReloadOneOfTwoSessions(key));
    }

    private void ReloadOneOfTwoSessions(string key)
    {
        LogIn(key, sessionsMax: 2);
        if (LogIn(key, sessionsMax: 2) is not { } page)
            return;

        var closeAfter = ReloadStepMax * _prng.NextDouble();
        page.Node.Schedule(closeAfter, () =>
        {
            if (!page.IsEnded)
                page.End();
        });
        cluster.Events.After(closeAfter + (ReloadStepMax * _prng.NextDouble()), () => LogIn(key, sessionsMax: 2));
    }

    /// <returns>Null if no node can accept a connection.</returns>
    private Client? LogIn(string key, int sessionsMax)
    {
        var nodes = cluster.Running.Where(node => node.Shards.Count > 0 && !node.IsPaused).ToList();
        if (nodes.Count == 0)
            return null;

        var (node, topic) = (_prng.Pick(nodes), $"topic{_prng.Next(cluster.Options.Topics)}");
        return node.Logins.LogIn(topic, key, sessionsMax, _prng.Chance(0.7) ? LeaveGrace : TimeSpan.Zero);
    }
}
