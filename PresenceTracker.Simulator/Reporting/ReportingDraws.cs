namespace PresenceTracker.Simulator.Reporting;

/// <summary>Draws the settings of a run that concern event reporting.</summary>
internal static class ReportingDraws
{
    // Arbitrary numbers. These settings have their own generators, so that they do not change what is drawn for the cluster.
    private const ulong OptionsSalt = 0x7265706f727473;
    private const ulong SkewSalt = 0x736b6577;

    // The registration of a stopping reporter must fit into one message.
    private const int RegistrationBytesMax = 3_800;

    /// <summary>Half of the runs report events, and a fifth of those have so little memory that every limit is reached.</summary>
    public static SwarmOptions WithReporters(SwarmOptions swarm)
    {
        var prng = new Prng(swarm.Seed ^ OptionsSalt);
        if (prng.Chance(0.5))
            return swarm;

        var options = SimulatedReporter.OptionsOf(swarm);
        if (prng.Chance(0.2))
            options = options with { BytesMax = prng.Between(2_000, 30_000) };
        if (prng.Chance(0.2))
            options = options with { WriteOffAfter = prng.Between(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(15)) };

        var set = swarm.Replication.Set;
        if (swarm.Faults.Contains(FaultKind.GracefulLeave))
            set = set with { MessageBytesMax = Math.Max(set.MessageBytesMax, RegistrationBytesMax) };
        return WithClockSkews(swarm with { Reporting = options, Replication = swarm.Replication with { Set = set } });
    }

    /// <summary>In half of the runs, the clocks are up to five seconds or up to a minute apart.</summary>
    public static SwarmOptions WithClockSkews(SwarmOptions swarm)
    {
        var prng = new Prng(swarm.Seed ^ SkewSalt);
        if (prng.Chance(0.5))
            return swarm;

        var spread = TimeSpan.FromSeconds(prng.Chance(0.25) ? 5 : 60);
        var skews = Enumerable.Range(0, swarm.Nodes).Select(_ => spread * (prng.NextDouble() - 0.5)).ToArray();

        // If the fastest machine never returns after all nodes have crashed, no node can know the times that it used. That is a documented
        // limit, so the first seed node, which always returns, gets the fastest clock.
        if (swarm.Faults.Contains(FaultKind.CrashForGood))
            skews[0] = spread / 2;
        return swarm with { ClockSkews = [.. skews] };
    }
}
