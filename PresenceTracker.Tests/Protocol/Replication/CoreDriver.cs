namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>
/// Runs one <see cref="ReplicationCore"/> on virtual time, and builds the messages of a fake peer. The core replicates one shard. A replica
/// is the data that one shard of one node writes, and the epoch counts the restarts of the shard.
/// </summary>
internal sealed class CoreDriver : TimedCore<ReplicationInput, ReplicationEffect>
{
    public const string Room = "room:1";

    private readonly ReplicationCore _core;
    private ulong _token;
    private GossipInput.ContextRequested? _request;

    public CoreDriver(int epoch = 0, PublishedState? before = null, ReplicationOptions? options = null)
    {
        Clock = new LeaseClock(new LeaseStamp(TimeSpan.TicksPerDay), () => Now - default(MonotonicTime));
        _core = new ReplicationCore(
            options ?? new ReplicationOptions(),
            new ReplicaId(Self, 0, epoch),
            before ?? PublishedState.Empty,
            Clock,
            new(startedAt: default)
        );
        StartEffects = Feed(new ReplicationInput.Started());
    }

    public static NodeId Self { get; } = new("127.0.0.1:1", new Incarnation(1, 1));

    public static NodeId Other { get; } = new("127.0.0.1:2", new Incarnation(1, 2));

    public static NodeRecord PeerRecord { get; } = new(Other, 0, []);

    public static ReplicaId PeerReplica { get; } = new(Other, 0, 0);

    public LeaseClock Clock { get; }

    /// <summary>The effects that the core produced when it started.</summary>
    public IReadOnlyList<ReplicationEffect> StartEffects { get; }

    /// <summary>Creates a core for which the peer is already up.</summary>
    public static CoreDriver WithPeer(int epoch = 0, PublishedState? before = null, ReplicationOptions? options = null)
    {
        var core = new CoreDriver(epoch, before, options);
        core.Clock.Share();
        core.Feed(new MembershipEffect.NodeUp(PeerRecord));
        return core;
    }

    public static List<TopicDiff> Diffs(IEnumerable<ReplicationEffect> effects) =>
        [.. effects.OfType<ReplicationEffect.Publish>().SelectMany(publish => publish.Batch.Diffs)];

    public List<ReplicationEffect> Feed(MembershipEffect effect) => Feed(new ReplicationInput.FromMembership(effect));

    public List<ReplicationEffect> Feed(GossipEffect effect) => Feed(new ReplicationInput.FromGossip(effect));

    public List<ReplicationEffect> Track(string key, TimeSpan leaveGrace = default) =>
        Write(new WriteOperation.Track(Id(key), $"ref of {key}", Meta.Empty, leaveGrace, OrUpdate: false));

    public List<ReplicationEffect> Write(params WriteOperation[] operations) =>
        Feed(new ReplicationInput.Writes([new ReplicationInput.Write(++_token, [.. operations], MayBeRejected: true)]));

    public static PresenceId Id(string key) => new(Room, key, "connection:c1");

    /// <summary>Builds a push from the peer with one new presence for each sequence number in (from, to].</summary>
    public static GossipEffect.DeliverChanges PeerChanges(ulong from, ulong to, ReplicaId? replica = null, ulong? latestVersion = null)
    {
        replica ??= PeerReplica;
        var entries = new List<Presence>();
        for (var sequence = from + 1; sequence <= to; sequence++)
        {
            entries.Add(new Presence(replica, sequence, Id($"peer's {sequence}"), $"r{sequence}", Meta.Empty, TimeSpan.Zero));
        }

        return new GossipEffect.DeliverChanges(
            new ReplicaChanges(replica, from, to, to, latestVersion ?? to, [.. entries], []),
            replica.Node,
            PushNumber: to
        );
    }

    /// <summary>Builds the peer's answer to the core's latest request for its context.</summary>
    public GossipEffect.ShowWhenCaughtUp Answer(ulong context) =>
        new(_request!.Replica.Node, context == 0 ? [] : [new ReplicaContext(_request.Replica, context)]) { Token = _request.Token };

    /// <summary>Lets the returned peer report its context, and returns the diffs that follow.</summary>
    public List<TopicDiff> ReportContext(ulong context) => Diffs([.. Feed(Answer(context)), .. Advance(TimeSpan.Zero)]);

    protected override void Handle(ReplicationInput input, List<ReplicationEffect> effects)
    {
        _core.Handle(input, Now, effects);
        var inputs = effects.OfType<ReplicationEffect.TellGossip>().Select(tell => tell.Input);
        _request = inputs.OfType<GossipInput.ContextRequested>().LastOrDefault() ?? _request;
    }

    protected override (ReplicationInput Fired, TimeSpan After)? TimerOf(ReplicationEffect effect) =>
        effect is ReplicationEffect.ScheduleTimer(var timer, var after) ? (new ReplicationInput.TimerFired(timer), after) : null;
}
