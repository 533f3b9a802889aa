namespace PresenceTracker.Simulator;

/// <summary>
/// Draws the settings of runs with few kinds of faults. In a random mix, nearly every run restarts a node, which erases the evidence of
/// many earlier errors.
/// </summary>
internal static class FocusedDraws
{
    // With this many keys, most are used only once, so no later join or leave of the same key corrects an error.
    private const int ManyKeys = 1_000;

    /// <returns>Null if the seed gets a random mix of faults.</returns>
    public static SwarmOptions? TryDraw(ulong seed, Prng prng) =>
        (seed % 20) switch
        {
            0 or 10 => ReportingDraws.WithClockSkews(DrawReporting(seed, prng)),
            3 => DrawRollingRestart(seed, prng),
            17 => DrawLongPartitions(seed, prng),
            19 => DrawShardCrashes(seed, prng),
            _ => null,
        };

    /// <summary>Among many faults, one almost always causes a reset, which hides every earlier mistake of the reporters.</summary>
    private static SwarmOptions DrawReporting(ulong seed, Prng prng)
    {
        var options = SmallCluster(seed, nodes: prng.Between(3, 4));
        ImmutableArray<FaultKind>[] faults =
        [
            [FaultKind.Partition],
            [FaultKind.Partition, FaultKind.AsymmetricPartition, FaultKind.Pause],
            [FaultKind.GracefulLeave],
            [FaultKind.GracefulLeave, FaultKind.RestartLate],
            [FaultKind.GracefulLeave, FaultKind.Partition],
        ];
        return options with
        {
            Faults = prng.Pick(faults),
            FaultPhaseDuration = TimeSpan.FromSeconds(45),
            FaultGap = TimeSpan.FromSeconds(15),
            OperationsPerSecond = prng.Between(0.5, 4),
            Keys = prng.Between(5, 30),
            Reporting = SimulatedReporter.OptionsOf(options),
        };
    }

    /// <summary>A deployment without failures must lose no last-seen time, and cause no notice of missed messages.</summary>
    private static SwarmOptions DrawRollingRestart(ulong seed, Prng prng) =>
        SmallCluster(seed, nodes: prng.Between(2, 4)) with
        {
            Faults = [FaultKind.RollingRestart],
            FaultPhaseDuration = TimeSpan.FromSeconds(20),
            FaultGap = prng.Between(TimeSpan.FromMilliseconds(300), TimeSpan.FromSeconds(2)),
            OperationsPerSecond = prng.Between(2.0, 6.0),
            Keys = ManyKeys,
        };

    /// <summary>Users leave a node while its peers have marked it down or removed it, and the same processes then meet again.</summary>
    private static SwarmOptions DrawLongPartitions(ulong seed, Prng prng)
    {
        var options = SmallCluster(seed, nodes: prng.Between(2, 4));
        var removedAfter = prng.Between(TimeSpan.FromSeconds(4), TimeSpan.FromSeconds(30));
        return options with
        {
            Faults = [FaultKind.LongPartition],
            FaultPhaseDuration = TimeSpan.FromSeconds(45),
            FaultGap = TimeSpan.FromSeconds(12),
            OperationsPerSecond = prng.Between(2.0, 6.0),
            Keys = ManyKeys,
            Membership = options.Membership with { RemovedAfter = removedAfter },
            Delivery = new() { PresumedDeadAfter = removedAfter / 3 },
        };
    }

    /// <summary>
    /// The peers of a restarted shard pull its presences in many parts, while clients keep updating them. A push, or a pull on a fast link,
    /// would be complete before the first update.
    /// </summary>
    private static SwarmOptions DrawShardCrashes(ulong seed, Prng prng)
    {
        var options = SmallCluster(seed, nodes: prng.Between(2, 4));
        var set = options.Replication.Set with { MessageBytesMax = prng.Between(SwarmOptions.MessageBytesMin, 1_500) };
        return options with
        {
            Faults = [FaultKind.ShardCrash, FaultKind.SmallMessages],
            FaultPhaseDuration = TimeSpan.FromSeconds(20),
            FaultGap = TimeSpan.FromSeconds(3),
            OperationsPerSecond = prng.Between(2.0, 6.0),
            Keys = prng.Between(10, 30),
            DelayMean = prng.Between(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(50)),
            Gossip = options.Gossip with { PushEnabled = false },
            Replication = options.Replication with { Set = set },
        };
    }

    private static SwarmOptions SmallCluster(ulong seed, int nodes)
    {
        var options = SwarmOptions.Default(seed, nodes, shards: 2).WithDrawnFlushWindow();
        return options with
        {
            HasTables = true,
            Topics = 4,
            Membership = options.Membership with { RemovedAfter = TimeSpan.FromSeconds(30) },
        };
    }
}
