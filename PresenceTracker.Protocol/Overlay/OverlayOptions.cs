namespace PresenceTracker.Protocol.Overlay;

/// <summary>The options of the overlay, HyParView (Leitão, Pereira, Rodrigues, DSN 2007).</summary>
/// <remarks>
/// The passive view holds the nodes that can replace a neighbor. A shuffle refreshes it by exchanging nodes with a random peer.
/// </remarks>
internal sealed record OverlayOptions
{
    // Far above any useful value. It keeps every message small, whatever the options are.
    private const int ViewLimit = 100;

    /// <summary>
    /// Neighbors of a node, at least 2. Default 5: the paper's value for 10,000 nodes. With fewer, a mass failure partitions the overlay.
    /// </summary>
    public int ActiveMax { get; init; } = 5;

    /// <summary>
    /// How many nodes are remembered as replacements for neighbors. Default 40. With the paper's 30, the survivors of a failure of 95 %
    /// of the nodes know too few of each other (measured with 10,000 nodes: they receive 88 % of the broadcasts instead of 95 %).
    /// </summary>
    public int PassiveMax { get; init; } = 40;

    /// <summary>
    /// The length of a newcomer's random walk and of a shuffle, in hops. Default 6: the paper's active random walk length.
    /// </summary>
    public int WalkLength { get; init; } = 6;

    /// <summary>
    /// The node that a walk reaches with this many hops to go adds the newcomer to its passive view. Default 3: the paper's passive random
    /// walk length.
    /// </summary>
    public int PassiveWalkLength { get; init; } = 3;

    /// <summary>Neighbors named in a shuffle. Default 3: the paper's k_a.</summary>
    public int ShuffleActive { get; init; } = 3;

    /// <summary>Nodes of the passive view named in a shuffle. Default 4: the paper's k_p.</summary>
    public int ShufflePassive { get; init; } = 4;

    /// <summary>
    /// Time between shuffles, before a jitter of ±20 %. A node confirms its links to its neighbors at the same interval. Default 10 s, as
    /// in Partisan, an Erlang implementation. This is the paper's cycle, so a repair that needs one cycle takes this long.
    /// </summary>
    public TimeSpan ShufflePeriod { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The timeout of a neighbor request: one protocol period of SWIM.</summary>
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The most nodes in one message. This counts the origin of a shuffle, which has its own field.</summary>
    internal int ShuffleMax => ShuffleActive + ShufflePassive + 1;

    /// <summary>With this many requests outstanding, a newcomer whose walk ends here is only added to the passive view.</summary>
    internal int RequestsMax => 2 * ActiveMax;

    /// <exception cref="ArgumentOutOfRangeException">Names the first option that is out of its range.</exception>
    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(ActiveMax, 2);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ActiveMax, ViewLimit);
        ArgumentOutOfRangeException.ThrowIfLessThan(PassiveMax, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(PassiveMax, ViewLimit);
        ArgumentOutOfRangeException.ThrowIfLessThan(WalkLength, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(WalkLength, ViewLimit);
        ArgumentOutOfRangeException.ThrowIfLessThan(PassiveWalkLength, 0);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(PassiveWalkLength, WalkLength);
        ArgumentOutOfRangeException.ThrowIfLessThan(ShuffleActive, 0);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ShuffleActive, ActiveMax);
        ArgumentOutOfRangeException.ThrowIfLessThan(ShufflePassive, 0);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ShufflePassive, PassiveMax);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(ShufflePeriod, TimeSpan.Zero);
    }
}
