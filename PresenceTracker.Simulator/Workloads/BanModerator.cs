namespace PresenceTracker.Simulator.Workloads;

/// <summary>Bans, changes bans and unbans on random nodes while faults occur, and records the order of its decisions.</summary>
internal sealed class BanModerator(SimulatedCluster cluster)
{
    /// <summary>Longer than any run, even after all of its wall clock jumps.</summary>
    public static readonly TimeSpan Forever = TimeSpan.FromDays(100 * 365);

    // An arbitrary number that gives the moderator its own random sequence.
    private const ulong Salt = 0x62616e73;
    private const int DecisionsMax = 16;

    private static readonly BanKey[] Keys = [new("troll", null), new("troll", "topic0"), new("spammer", null)];

    private readonly Prng _prng = new(cluster.Options.Seed ^ Salt);
    private readonly List<BanDecision> _made = [];
    private int _lastNumber;

    /// <summary>The decisions in the order in which nodes handled them.</summary>
    public IReadOnlyList<BanDecision> Decisions => _made;

    public void Start()
    {
        for (var left = _prng.Next(DecisionsMax + 1); left > 0; left--)
        {
            cluster.Events.After(cluster.Options.FaultPhaseDuration * _prng.NextDouble(), Decide);
        }
    }

    /// <param name="bans">The table of the node that is about to handle the decision.</param>
    public void Made(BanDecision decision, SimulatedBans bans)
    {
        var known = _made.FindAll(earlier => earlier.Key == decision.Key && bans.HasHeld(earlier));
        decision.Earlier = [.. known.Union(known.SelectMany(earlier => earlier.Earlier))];
        decision.MadeAt = cluster.Events.Now;
        _made.Add(decision);
        cluster.Coverage.Add(decision.Until == 0 ? "unban" : "ban");
    }

    private void Decide()
    {
        var nodes = cluster.Running.Where(node => node.Shards.Count > 0).ToList();
        if (nodes.Count == 0)
            return;

        var (node, key) = (_prng.Pick(nodes), _prng.Pick(Keys));
        var time = _prng.Chance(0.2) ? TimeSpan.FromSeconds(2) : Forever * _prng.Between(0.5, 1);
        var until = _prng.Chance(0.4) ? 0 : SimulatedTable.UtcNowOf(node) + time.Ticks;
        node.Tell(Part.Bans, new BanDecision(key, until, $"decision {++_lastNumber}"));
    }
}

/// <summary>A ban or an unban. Its reason is unique, and serves as its id.</summary>
internal sealed class BanDecision(BanKey key, long until, string reason) : BanRequest(key, until, reason)
{
    /// <summary>The decisions that the moderator's node had made or received before this one, and those that preceded them.</summary>
    public List<BanDecision> Earlier { get; set; } = [];

    /// <summary>
    /// Two paused nodes can resume in the same 100 ns. No clock and no message then orders their decisions, so either may win on all nodes.
    /// </summary>
    public MonotonicTime MadeAt { get; set; }

    public bool Follows(BanDecision other) => Earlier.Contains(other);

    public override void Complete() { }

    public override void Reject() => throw new InvalidOperationException($"{this} was rejected, although the table has room.");

    public override string ToString() => $"{Reason} ({(Until == 0 ? "unban" : "ban")})";
}
