namespace PresenceTracker.Protocol.Gossip;

/// <summary>The state that the parts of one <see cref="GossipCore"/> share.</summary>
internal sealed class GossipState(GossipOptions options, NodeId self, Prng prng)
{
    public GossipOptions Options { get; } = options;

    public NodeId Self { get; private set; } = self;

    public PeerTable Peers { get; } = new(prng);

    public ContextTable Contexts { get; } = new(options.ShardCount);

    public TokenSource Tokens { get; } = new();

    public Prng Prng { get; } = prng;

    /// <summary>Whether this process writes the replica. Ignores the incarnation counter, because a running process may raise it.</summary>
    public bool Owns(ReplicaId replica) => replica.Node.IsSameProcess(Self);

    /// <summary>Called when a shard adds a replica. Adopts its incarnation if the replica is this node's and that one is higher.</summary>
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

    /// <returns>The token of the timer.</returns>
    public ulong Schedule(GossipTimer timer, TimeSpan after)
    {
        Emit(new GossipEffect.ScheduleTimer(timer, after));
        return timer.Token;
    }
}
