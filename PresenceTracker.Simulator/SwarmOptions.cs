using System.Globalization;

namespace PresenceTracker.Simulator;

/// <summary>The settings of one run, generated from its seed.</summary>
/// <remarks>
/// A quarter of the seeds are <see cref="FocusedDraws"/>. Of the others, a quarter use the overlay, and half report events to a receiver
/// that can fail.
/// </remarks>
internal sealed record SwarmOptions
{
    // The smallest message limit that fits one presence of the workload.
    public const int MessageBytesMin = 700;

    private const double OverlayShare = 0.25;

    // Arbitrary numbers that derive independent random sequences from the seed.
    private const ulong OverlaySalt = 0x6f7665726c6179;
    private const ulong LimitsSalt = 0x6c696d697473;
    private const ulong WindowSalt = 0x77696e646f77;

    private const double LimitsShare = 0.2;
    private const ulong InvisibleEvery = 3;
    private const ulong SlowLinksEvery = 4;
    private const ulong BacklogEvery = 5;

    public required ulong Seed { get; init; }

    public required int Nodes { get; init; }

    /// <summary>The number of nodes that all nodes use as seeds.</summary>
    public required int SeedNodes { get; init; }

    public required ImmutableArray<FaultKind> Faults { get; init; }

    /// <summary>How long faults are injected before the cluster must converge.</summary>
    public required TimeSpan FaultPhaseDuration { get; init; }

    /// <summary>The mean time between two faults of the same kind.</summary>
    public required TimeSpan FaultGap { get; init; }

    public required double Loss { get; init; }

    public required double Duplication { get; init; }

    public required TimeSpan DelayMin { get; init; }

    /// <summary>The mean of the exponentially distributed delay that is added to <see cref="DelayMin"/>.</summary>
    public required TimeSpan DelayMean { get; init; }

    /// <summary>Whether a send to an address without a process fails with a refused connection, instead of silently.</summary>
    public required bool RefusesConnections { get; init; }

    /// <summary>The rate of client operations on each node.</summary>
    public required double OperationsPerSecond { get; init; }

    public required int Topics { get; init; }

    public required int Keys { get; init; }

    public required MembershipOptions Membership { get; init; }

    public required GossipOptions Gossip { get; init; }

    public required ReplicationOptions Replication { get; init; }

    public required TopologyOptions Topology { get; init; }

    /// <summary>The share of local changes at which a node has a backlog, so that they wait for a frame.</summary>
    public double BacklogShare { get; init; }

    /// <summary>How far each monotonic clock can drift, in seconds per second, unless <see cref="FaultKind.ClockDrift"/> applies.</summary>
    public double DriftMax { get; init; }

    public DeliveryOptions Delivery { get; init; } = new();

    /// <summary>The settings with which the nodes report events to a receiver; null if they do not.</summary>
    public ReportingOptions? Reporting { get; init; }

    /// <summary>How far the wall clock of each machine is ahead of the true time; empty if the clocks are synchronized.</summary>
    public ImmutableArray<TimeSpan> ClockSkews { get; init; } = [];

    /// <summary>Whether the cluster is too large for a full mesh.</summary>
    public bool IsOverlay => Nodes > Topology.FullMeshLimit;

    /// <summary>Whether nodes run only the membership protocol, which makes large clusters faster to simulate.</summary>
    public bool IsMembershipOnly { get; init; }

    /// <summary>Whether the membership protocol is disabled. The caller then sends membership changes to the coordinators.</summary>
    public bool IsMembershipInjected { get; init; }

    /// <summary>Whether the nodes replicate their tables. Measurements of other parts leave them out.</summary>
    public bool HasTables { get; init; }

    /// <summary>Whether the nodes replicate the states of rooms.</summary>
    public bool HasRooms { get; init; }

    public StoreKind Store { get; init; }

    /// <summary>Whether clients make some of their presences invisible.</summary>
    public bool HasInvisiblePresences { get; init; }

    /// <summary>Whether all wall clocks show the same time throughout the run.</summary>
    public bool HasTrueWallClocks =>
        ClockSkews.IsEmpty && !Faults.Any(kind => kind is FaultKind.ClockSetBack or FaultKind.ClockSetForward or FaultKind.ClockStep);

    /// <summary>Whether the run is a deployment without failures, in which nothing may be lost.</summary>
    public bool IsRollingRestart => Faults is [FaultKind.RollingRestart];

    public int Shards => Gossip.ShardCount;

    /// <summary>Returns the product's default options on a healthy LAN, without clients or faults. Every node is a seed.</summary>
    /// <param name="shards">The number of shards, or null for the default.</param>
    public static SwarmOptions Default(ulong seed, int nodes, int? shards = null)
    {
        var gossip = new GossipOptions();
        gossip = gossip with { ShardCount = shards ?? gossip.ShardCount };
        return new SwarmOptions
        {
            Seed = seed,
            Nodes = nodes,
            SeedNodes = nodes,
            Faults = [],
            FaultPhaseDuration = TimeSpan.Zero,
            FaultGap = TimeSpan.Zero,
            Loss = 0,
            Duplication = 0,
            DelayMin = TimeSpan.FromMilliseconds(0.2),
            DelayMean = TimeSpan.FromMilliseconds(0.3),
            RefusesConnections = true,
            OperationsPerSecond = 1,
            Topics = 0,
            Keys = 0,
            Membership = new MembershipOptions { ClusterName = "simulated", ShardCount = gossip.ShardCount },
            Gossip = gossip,
            Replication = new ReplicationOptions { Set = new PresenceSetOptions { ShardCount = gossip.ShardCount } },
            Topology = new TopologyOptions(),
        };
    }

    /// <summary>Of five seeds, one has nodes that always have a backlog, and one has nodes that have one half of the time.</summary>
    public static double BacklogShareOf(ulong seed) =>
        (seed % BacklogEvery) switch
        {
            1 => 1,
            3 => 0.5,
            _ => 0,
        };

    /// <summary>Gives half of the seeds a fixed flush window, because no change waits below the budget of deltas.</summary>
    public SwarmOptions WithDrawnFlushWindow() =>
        new Prng(Seed ^ WindowSalt).Chance(0.5) ? this with { Replication = Replication with { DeltasPerSecondMax = null } } : this;

    public static SwarmOptions Draw(ulong seed)
    {
        var prng = new Prng(seed).Fork();
        if (FocusedDraws.TryDraw(seed, prng) is { } focused)
            return focused;

        var faults = DrawFaults(prng);
        if (seed % SlowLinksEvery == 2)
            faults = faults.Add(FaultKind.SlowLink);
        var shards = prng.Between(1, 2);
        var nodes = prng.Between(2, 7);

        // A separate generator keeps these draws from affecting the other options.
        var overlay = new Prng(seed ^ OverlaySalt);
        var topology = new TopologyOptions();
        var isOverlay = overlay.Chance(OverlayShare);
        if (isOverlay)
        {
            nodes = overlay.Between(6, 12);
            topology = DrawTopology(overlay);
        }

        var options = new SwarmOptions
        {
            Seed = seed,
            Nodes = nodes,
            Topology = topology,
            HasTables = true,
            HasInvisiblePresences = (seed + 1) % InvisibleEvery == 0,
            SeedNodes = prng.Between(1, nodes),
            Faults = faults,
            FaultPhaseDuration = prng.Between(TimeSpan.FromSeconds(15), TimeSpan.FromSeconds(45)),
            FaultGap = prng.Between(TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(12)),
            Loss = faults.Contains(FaultKind.Loss) ? prng.Between(0, 0.3) : 0,
            Duplication = faults.Contains(FaultKind.Duplication) ? prng.Between(0, 0.5) : 0,
            DelayMin = TimeSpan.FromMicroseconds(prng.Between(50, 5_000)),
            DelayMean = TimeSpan.FromMicroseconds(prng.Between(50, 20_000)),
            OperationsPerSecond = prng.Between(0.2, 6),
            Topics = prng.Between(1, 4),
            Keys = prng.Between(2, 30),
            Membership = new MembershipOptions
            {
                ClusterName = "simulated",
                ShardCount = shards,
                RemovedAfter = prng.Between(TimeSpan.FromSeconds(4), TimeSpan.FromSeconds(15)),
                Swim = DrawSwim(prng),
            },
            RefusesConnections = prng.Chance(0.5),
            Gossip = new GossipOptions
            {
                ShardCount = shards,
                PushEnabled = prng.Chance(0.75),
                FanOut = prng.Between(1, 3),
                PushBytesMax = prng.Chance(0.3) ? prng.Between(500, 8_000) : 256 * 1024,
                PullsMax = prng.Chance(0.3) ? prng.Between(1, 3) : 16,
            },
            Replication = new ReplicationOptions
            {
                PullPartsMax = prng.Between(2, 4),
                Set = new PresenceSetOptions
                {
                    ShardCount = shards,
                    OperationLogBytesMax = faults.Contains(FaultKind.SmallLog) ? prng.Between(0, 1_500) : 1024 * 1024,
                    MessageBytesMax = faults.Contains(FaultKind.SmallMessages) ? prng.Between(MessageBytesMin, 4_000) : 60_000,
                    VisibilityChangesPerBatch = prng.Chance(0.5) ? prng.Between(1, 20) : 1_000,
                },
            },
        };

        // As with the defaults, a node that is down is presumed dead well before it is removed.
        options = options with { Delivery = new() { PresumedDeadAfter = options.Membership.RemovedAfter / 3 } };
        options = options.WithDrawnFlushWindow() with
        {
            BacklogShare = BacklogShareOf(seed),
            Gossip = options.Gossip with { FrameBytesMax = options.Replication.Set.MessageBytesMax },
        };
        var limits = new Prng(seed ^ LimitsSalt);
        options = limits.Chance(LimitsShare) ? DrawLimits(options, limits) : options;
        return ReportingDraws.WithReporters(options);
    }

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"seed {Seed}: {Nodes} nodes ({SeedNodes} seeds), full mesh up to {Topology.FullMeshLimit}, "
                + $"{Topology.Overlay.ActiveMax} neighbours, {Shards} shards, {FaultPhaseDuration.TotalSeconds:f0} s of faults every "
                + $"{FaultGap.TotalSeconds:f0} s, "
                + $"loss {Loss:p0}, duplication {Duplication:p0}, delay {DelayMin.TotalMilliseconds:f1} + "
                + $"{DelayMean.TotalMilliseconds:f1} ms, "
                + $"{OperationsPerSecond:f1} operations/s, {Topics} topics, {Keys} keys, removed after "
                + $"{Membership.RemovedAfter.TotalSeconds:f1} s, "
                + $"handshake backoff after {Membership.SlowContactAfter.TotalSeconds:f0} s, {Membership.AddressesMax} addresses, "
                + $"{Membership.RemovalRecordsMax} removals for {Membership.RemovalRecordLifetime.TotalSeconds:f0} s, "
                + $"{Replication.EndedLeasesMax} ended leases, "
                + $"{Membership.Swim}, connections {(RefusesConnections ? "refused" : "silently dropped")}, "
                + $"push {(Gossip.PushEnabled ? "on" : "off")}, fan-out {Gossip.FanOut}, window {Gossip.PushBytesMax} B, "
                + $"{Gossip.PullsMax} pulls, "
                + $"log {Replication.Set.OperationLogBytesMax} B, message {Replication.Set.MessageBytesMax} B, slice "
                + $"{Replication.Set.VisibilityChangesPerBatch}, "
                + $"{(Reporting is null ? "no reports" : $"reports within {Reporting.BytesMax} B")}, "
                + $"clock skews [{string.Join(", ", ClockSkews.Select(skew => (long)skew.TotalMilliseconds))}] ms, "
                + $"faults {(Faults.IsEmpty ? "none" : string.Join(", ", Faults))}"
        );

    private static TopologyOptions DrawTopology(Prng prng) =>
        new()
        {
            FullMeshLimit = prng.Between(2, 5),
            SettleTime = prng.Between(TimeSpan.Zero, TimeSpan.FromSeconds(4)),
            LeaveAfter = prng.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(6)),
            Overlay = new OverlayOptions
            {
                ActiveMax = prng.Between(3, 5),
                PassiveMax = prng.Between(3, 40),
                WalkLength = prng.Between(3, 6),
                PassiveWalkLength = prng.Between(1, 3),
                ShuffleActive = prng.Between(1, 3),
                ShufflePassive = prng.Between(1, 3),
                ShufflePeriod = prng.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5)),
            },
            Broadcast = new BroadcastOptions
            {
                OptimizationThreshold = prng.Between(1, 7),
                StoredMax = prng.Chance(0.3) ? prng.Between(1, 8) : int.MaxValue,
            },
        };

    /// <summary>
    /// Lowers limits that normally take hours or a large cluster to reach, and sometimes selects the slowest detector preset.
    /// </summary>
    private static SwarmOptions DrawLimits(SwarmOptions options, Prng prng) =>
        options with
        {
            Membership = options.Membership with
            {
                Swim = prng.Chance(0.3) ? SwimOptions.Wan : options.Membership.Swim,
                SlowContactAfter = prng.Between(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(20)),
                SlowContactInterval = prng.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(3)),
                RemovalRecordLifetime = prng.Between(TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(90)),
                RemovalRecordsMax = prng.Between(1, options.Nodes),
                AddressesMax = options.Nodes + prng.Next(3),
            },
            Replication = options.Replication with
            {
                EndedLeasesMax = prng.Between(1, 4),
                DeltasPerSecondMax = 1 + (int)(options.Seed % 8),
            },
            Delivery = options.Delivery with
            {
                FrameBytesMax = prng.Between(50, 500),
                WindowBytesMax = prng.Between(50, 2_000),
                QueueBytesMax = prng.Between(0, 5_000),
                BacklogBytesMax = prng.Between(0, 5_000),
            },
        };

    // Half of the runs use the defaults. The others use the local preset or random values, which can turn off Lifeguard's rules.
    private static SwimOptions DrawSwim(Prng prng)
    {
        if (prng.Chance(0.5))
        {
            return SwimOptions.Lan;
        }

        if (prng.Chance(0.3))
        {
            return SwimOptions.Local;
        }

        var period = prng.Between(TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(2));
        return new SwimOptions
        {
            ProtocolPeriod = period,
            ProbeTimeout = period * prng.Between(0.3, 0.6),
            IndirectProbes = prng.Between(0, 3),
            SuspicionAlpha = prng.Between(2, 5),
            SuspicionBeta = prng.Between(1, 6),
            TransmitMultiplier = prng.Between(2, 5),
            LocalHealthMax = prng.Chance(0.3) ? 1 : 8,
        };
    }

    // Swarm testing: random subsets of faults find more bugs than all at once, because faults can mask each other. A third of the runs have
    // only one kind.
    private static ImmutableArray<FaultKind> DrawFaults(Prng prng)
    {
        // Slow links matter most together with another fault, so they are added separately.
        var all = Array.FindAll(Enum.GetValues<FaultKind>(), kind => kind is not (FaultKind.SlowLink or FaultKind.RollingRestart));
        if (prng.Chance(1 / 3.0))
        {
            return [prng.Pick(all)];
        }

        var share = prng.Between(0.1, 0.6);
        return [.. all.Where(_ => prng.Chance(share))];
    }
}
