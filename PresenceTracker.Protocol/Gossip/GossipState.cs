using PresenceTracker.Protocol.Membership.FailureDetection;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// The state shared by the helper classes of one <see cref="GossipCore"/>, which replicates presences between nodes. A replica is the data
/// that one shard of one node writes. <c>Contexts</c> holds how far this node has applied each replica's operations.
/// </summary>
internal sealed class GossipState(GossipOptions options, NodeId self, Prng prng)
{
    public GossipOptions Options { get; } = options;

    public NodeId Self { get; private set; } = self;

    public PeerTable Peers { get; } = new(prng);

    public ContextTable Contexts { get; } = new(options.ShardCount);

    public PushesInFlight InFlight { get; } = new();

    public ReadDelay ReadDelay { get; } = new();

    public TokenSource Tokens { get; } = new();

    public Prng Prng { get; } = prng;

    /// <summary>Whether this process writes the replica. Ignores the node id's incarnation counter, which can rise as it runs.</summary>
    public bool Owns(ReplicaId replica) => replica.Node.IsSameProcess(Self);

    /// <summary>Called when a shard adds a replica. If it is this process's and has a newer node id, that becomes <c>Self</c>.</summary>
    public void UpdateIncarnation(ReplicaId replica)
    {
        if (Owns(replica) && replica.Node.Supersedes(Self))
        {
            Self = replica.Node;
        }
    }
}

/// <summary>The time of one input, and the list that collects its effects.</summary>
internal readonly record struct GossipStep(MonotonicTime Now, List<GossipEffect> Effects)
{
    public void Emit(GossipEffect effect) => Effects.Add(effect);

    public void Send(NodeId to, GossipMessage message) => Emit(new GossipEffect.SendMessage(to, message));

    public void Report(GossipViolation violation, NodeId from) => Emit(new GossipEffect.ReportViolation(violation, from));

    public ulong Schedule(GossipTimer timer, TimeSpan after)
    {
        Emit(new GossipEffect.ScheduleTimer(timer, after));
        return timer.Token;
    }
}
