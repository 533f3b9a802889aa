using System.Runtime.CompilerServices;

namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// The settings of the failure detector, SWIM (Das, Gupta, Motivala, 2002) with Lifeguard (Dadgar, Phillips, Currey, 2017). Every preset
/// comes from memberlist, the implementation that the Lifeguard paper measured.
/// </summary>
internal sealed record SwimOptions
{
    // Far above any useful value, and low enough that the products of the multipliers fit in a TimeSpan.
    private const int MultiplierMax = 100;
    private const int HealthLimit = 16;
    private const int HelpersLimit = 16;
    private const double NackShare = 0.8;

    /// <summary>For machines next to each other: the default.</summary>
    public static SwimOptions Lan { get; } = new();

    /// <summary>For machines on different continents: slower probes and longer timeouts.</summary>
    public static SwimOptions Wan { get; } =
        new()
        {
            ProtocolPeriod = TimeSpan.FromSeconds(5),
            ProbeTimeout = TimeSpan.FromSeconds(3),
            SuspicionAlpha = 6,
        };

    /// <summary>For several nodes on one machine: shorter timeouts, because almost no message is lost.</summary>
    public static SwimOptions Local { get; } =
        new()
        {
            ProbeTimeout = TimeSpan.FromMilliseconds(200),
            IndirectProbes = 1,
            SuspicionAlpha = 3,
            TransmitMultiplier = 2,
        };

    /// <summary>
    /// The length of a protocol period. In each period a node probes one member, or its neighbors in a large cluster. Default 1 s.
    /// </summary>
    public TimeSpan ProtocolPeriod { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a node waits for the response to a direct probe before it asks others to probe. Default 500 ms; must be less than the
    /// period.
    /// </summary>
    public TimeSpan ProbeTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How many other members a node asks to probe: k of the SWIM paper. Default 3.</summary>
    public int IndirectProbes { get; init; } = 3;

    /// <summary>The shortest suspicion, in periods for ten nodes or fewer: α of the Lifeguard paper. Default 4.</summary>
    public int SuspicionAlpha { get; init; } = 4;

    /// <summary>
    /// The ratio of the longest suspicion to the shortest: β of the Lifeguard paper. Default 6. With 1 the timeout is fixed, as in SWIM
    /// without Lifeguard.
    /// </summary>
    public int SuspicionBeta { get; init; } = 6;

    /// <summary>How many times a node sends each update, for nine nodes or fewer: λ of the SWIM paper. Default 4.</summary>
    public int TransmitMultiplier { get; init; } = 4;

    /// <summary>
    /// The largest factor by which a node slows down when its local health is poor: the highest score of the Lifeguard paper plus one.
    /// Default 8. With 1 a node never slows down, as in SWIM without Lifeguard.
    /// </summary>
    public int LocalHealthMax { get; init; } = 8;

    /// <summary>
    /// Lifeguard §IV-A: a helper that has no response sends a nack after 80 % of the available time, so that the nack arrives before the
    /// period ends. The available time is the probe timeout, or the rest of the period after that timeout if the rest is shorter, as with
    /// <see cref="Wan"/>.
    /// </summary>
    internal TimeSpan NackAfter => NackShare * TimeSpan.FromTicks(Math.Min(ProbeTimeout.Ticks, (ProtocolPeriod - ProbeTimeout).Ticks));

    /// <summary>
    /// Lifeguard §IV-B: the shortest suspicion grows with the logarithm of the number of nodes, like the time that a refutation needs to
    /// spread.
    /// </summary>
    /// <param name="nodes">The number of members that are up or suspect, plus this node.</param>
    public TimeSpan SuspicionMin(int nodes) => ProtocolPeriod * (SuspicionAlpha * Math.Max(1, Math.Log10(Math.Max(1, nodes))));

    public TimeSpan SuspicionMax(int nodes) => SuspicionMin(nodes) * SuspicionBeta;

    /// <summary>
    /// How many further accusers reduce a suspicion to its shortest timeout: K of the Lifeguard paper, which sets it to 3 with α = 5. As in
    /// memberlist, K is α − 2, or 0 if the cluster has too few other nodes that could confirm.
    /// </summary>
    public int ConfirmationsMax(int nodes) => SuspicionAlpha - 2 is var wanted and > 0 && nodes - 2 >= wanted ? wanted : 0;

    /// <summary>SWIM §4.1: after λ·log N transmissions by each node, all but a vanishing share of the nodes have an update.</summary>
    public int TransmissionsMax(int nodes) => TransmitMultiplier * (int)Math.Ceiling(Math.Log10(nodes + 1));

    /// <summary>Adds a line for each value that is outside its limits.</summary>
    internal void Validate(List<string> errors)
    {
        if (ProtocolPeriod <= TimeSpan.Zero)
            errors.Add($"{nameof(ProtocolPeriod)} must be positive, but is {ProtocolPeriod}");
        if (ProbeTimeout <= TimeSpan.Zero || ProbeTimeout >= ProtocolPeriod)
            errors.Add($"{nameof(ProbeTimeout)} must be positive and below {nameof(ProtocolPeriod)}, but is {ProbeTimeout}");
        CheckRange(IndirectProbes, 0, HelpersLimit);
        CheckRange(SuspicionAlpha, 1, MultiplierMax);
        CheckRange(SuspicionBeta, 1, MultiplierMax);
        CheckRange(TransmitMultiplier, 1, MultiplierMax);
        CheckRange(LocalHealthMax, 1, HealthLimit);

        void CheckRange(int value, int min, int max, [CallerArgumentExpression(nameof(value))] string option = "")
        {
            if (value < min || value > max)
                errors.Add($"{option} must be {min} to {max}, but is {value}");
        }
    }
}
