namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// Runs one <see cref="GossipCore"/> on virtual time, and builds the messages of fake peers. A replica is the data that one shard of one
/// node writes, and a node's context for it is the sequence number up to which the node has applied it. A node is synced once it has caught
/// up with the cluster after startup. Nodes compare their contexts in digests: one root hash over all of them, then groups of them
/// (buckets).
/// </summary>
internal sealed class CoreDriver(GossipOptions? options = null) : TimedCore<GossipInput, GossipEffect>
{
    private readonly GossipCore _core = new(options ?? new GossipOptions(), Self, new Prng(1));

    public static NodeId Self { get; } = Node("self", counter: 100);

    public static NodeId B { get; } = Node("b", counter: 200);

    public static NodeId C { get; } = Node("c", counter: 300);

    public static NodeId D { get; } = Node("d", counter: 400);

    /// <summary>Creates a synced core with these peers, each of which has already reported an equal digest.</summary>
    public static CoreDriver Synced(GossipOptions? options = null, params NodeId[] peers)
    {
        var driver = new CoreDriver(options);
        driver.Feed(new GossipInput.SeedsPending(0));
        driver.Feed(new GossipInput.Started());
        foreach (var peer in peers)
        {
            driver.Feed(new GossipInput.PeerUp(peer));
            driver.Receive(peer, new GossipMessage.DigestEqual(Synced: true));
        }

        return driver;
    }

    /// <summary>Like <see cref="Synced"/>, and the core has the replica up to <paramref name="context"/>.</summary>
    public static CoreDriver WithReplica(ReplicaId replica, ulong context, params NodeId[] peers)
    {
        var driver = Synced(options: null, peers);
        driver.AddReplica(replica, context);
        return driver;
    }

    public static NodeId Node(string address, ulong counter) => new(address, new Incarnation(counter, StableHash.Of(address)));

    public static ReplicaId Replica(NodeId node, int shard = 0) => new(node, shard, Epoch: 0);

    public static PullPosition PositionAt(ulong context, ulong snapshotReceivedTo = 0) =>
        new(context, snapshotReceivedTo, SnapshotVersion: 0);

    /// <summary>
    /// Builds a message with the operations (from, to]. <paramref name="latestVersion"/> is the last operation that its sender knows.
    /// </summary>
    public static ReplicaChanges Delta(ReplicaId replica, ulong from, ulong to, ulong? latestVersion = null, int bytes = 0) =>
        new(replica, from, to, AsOf: to, latestVersion ?? to, bytes == 0 ? [] : [Presence(replica, to, bytes)], Removals: []);

    /// <summary>Builds the part (from, to] of a snapshot that was taken at sequence number <paramref name="asOf"/>.</summary>
    public static ReplicaChanges Chunk(ReplicaId replica, ulong from, ulong to, ulong asOf) =>
        new(replica, from, to, asOf, LatestVersion: asOf, Entries: [], Removals: default);

    /// <summary>Builds a digest with the contexts of one bucket, which requests no reply.</summary>
    public static GossipMessage.DigestContexts Contexts(int bucket, params ReplicaContext[] contexts) =>
        new(1, [bucket], [.. contexts], Reply: false, Synced: true);

    public List<GossipEffect> Receive(NodeId from, GossipMessage message) => Feed(new GossipInput.MessageReceived(from, message));

    public void AddReplica(ReplicaId replica, ulong context) => Feed(new GossipInput.ReplicaAdded(replica, PositionAt(context)));

    /// <summary>
    /// Advances the replica's context every 100 ms, and returns the recipient of each root hash that was sent meanwhile.
    /// </summary>
    public List<NodeId> RootRecipientsDuringChanges(ReplicaId replica, ulong from, ulong to)
    {
        var roots = new List<NodeId>();
        for (var context = from; context <= to; context++)
        {
            Feed(new GossipInput.ContextMoved(replica, PositionAt(context)));
            roots.AddRange(Advance(TimeSpan.FromMilliseconds(100)).Receivers<GossipMessage.DigestRoot>());
        }

        return roots;
    }

    /// <summary>Advances time in steps, and returns the times in milliseconds at which messages of this type were sent.</summary>
    /// <param name="eachTime">Runs after each step.</param>
    public List<double> TimesOf<T>(int stepMs = 20, int durationMs = 3_000, Action? eachTime = null)
        where T : GossipMessage
    {
        var times = new List<double>();
        for (var passed = stepMs; passed <= durationMs; passed += stepMs)
        {
            times.AddRange(Advance(TimeSpan.FromMilliseconds(stepMs)).Sent<T>().Select(_ => (double)passed));
            eachTime?.Invoke();
        }

        return times;
    }

    public List<GossipEffect> Push(params ReplicaChanges[] deltas) => Feed(new GossipInput.LocalChange([.. deltas]));

    public long Rounds => _core.Rounds;

    public IReadOnlyList<PeerProgress> Progress() => _core.Progress(Now);

    protected override void Handle(GossipInput input, List<GossipEffect> effects) => _core.Handle(input, Now, effects);

    protected override (GossipInput Fired, TimeSpan After)? TimerOf(GossipEffect effect) =>
        effect is GossipEffect.ScheduleTimer(var timer, var after) ? (new GossipInput.TimerFired(timer), after) : null;

    private static Presence Presence(ReplicaId replica, ulong sequence, int bytes) =>
        new(replica, sequence, new PresenceId("topic", new string('k', bytes), "test:1"), "ref", Meta.Empty, TimeSpan.Zero);
}

internal static class EffectExtensions
{
    public static List<T> Sent<T>(this IEnumerable<GossipEffect> effects, NodeId? to = null)
        where T : GossipMessage =>
        [.. effects.OfType<GossipEffect.SendMessage>().Where(send => to is null || send.To == to).Select(send => send.Message).OfType<T>()];

    public static List<NodeId> Receivers<T>(this IEnumerable<GossipEffect> effects)
        where T : GossipMessage => [.. effects.OfType<GossipEffect.SendMessage>().Where(send => send.Message is T).Select(send => send.To)];

    public static List<GossipViolation> Violations(this IEnumerable<GossipEffect> effects) =>
        [.. effects.OfType<GossipEffect.ReportViolation>().Select(report => report.Violation)];

    public static List<GossipEffect.BecameSynced> SyncedEffects(this IEnumerable<GossipEffect> effects) =>
        [.. effects.OfType<GossipEffect.BecameSynced>().Select(synced => new GossipEffect.BecameSynced(synced.Alone))];
}
