using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;
using PresenceTracker.Load;
using PresenceTracker.Logins;
using PresenceTracker.Messages;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Reading;
using PresenceTracker.Storage;
using PresenceTracker.Subscriptions;
using PresenceTracker.Transport;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>
/// The state that a node's actors share with its callers' threads: the published views and the references to the shards. It survives a
/// crash of any actor.
/// </summary>
internal sealed class NodeRuntime : INodeContext
{
    private readonly TaskCompletionSource<IReadOnlyList<IActorRef>> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _synced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _stoppedForApplication = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _withdrawn = new();
    private readonly DateTimeOffset _createdAt;
    private readonly LogThrottle _rejectionLog;

    // Created once, because every write calls WhenStopped.
    private readonly Action<object?> _reportStop;
    private Func<TrackerStoppedException>? _createException;
    private readonly List<Task> _readyPrerequisites = [];
    private readonly IActorRef[] _parts = [.. Enumerable.Repeat(ActorRefs.Nobody, (int)Part.Shard0)];
    private ImmutableHashSet<int> _shardsDown = [];

    public NodeRuntime(
        PresenceSettings settings,
        NodeId startedAs,
        TimeProvider systemClock,
        TimeProvider? clock = null,
        ITrackerStore? store = null
    )
    {
        (Settings, StartedAs, SystemClock, Clock) = (settings, startedAs, systemClock, clock ?? systemClock);
        _createdAt = systemClock.GetUtcNow();
        ReadDeadline = new ReadDeadline(systemClock, _withdrawn.Token);
        Ports = new PeerPorts(systemClock);
        _reportStop = callback => ((Action<Exception>)callback!)(_createException!());
        LastSeen = new LastSeenTimes(this, settings.LastSeenRetention, store);
        Refs = new RefSource(startedAs.Incarnation.ProcessId);
        Views = [.. Enumerable.Range(0, settings.ShardCount).Select(_ => new ShardView(LastSeen))];
        ViewPairs = [.. Views.Select(view => new ShardViewPair(view))];
        Logins = new LoginRegistry(this, key => ViewPairs.SelectMany(pair => pair.ListsOf(topic: null, key)));
        Directory = new NodeDirectory(startedAs);
        Metrics = new PresenceMetrics(Directory);
        Background = new BackgroundTasks(Metrics, () => Events.Log, Stopped, systemClock);
        Messages = new MessageExchange(this, Metrics, settings.MessageSendQueueBytesMax);
        StoreHealth = new StoreHealth(Metrics, systemClock);
        Store = store is null ? null : new NodeStore(store, this, Bans, LastSeen, StoreHealth);
        Gauges = new NodeGauges(this);
        Calls = new ShardCalls(this);
        _rejectionLog = new LogThrottle(systemClock);
    }

    public PresenceSettings Settings { get; }

    /// <summary>The actor that runs a component, such as the bans or a shard. The supervisor sets it before the shards start.</summary>
    public IActorRef this[Part part]
    {
        get =>
            part < Part.Shard0 ? _parts[(int)part]
            : Shards.IsCompletedSuccessfully ? Shards.Result[part - Part.Shard0]
            : ActorRefs.Nobody;
        set => _parts[(int)part] = value;
    }

    /// <summary>What a new subscription needs to attach to this node.</summary>
    public SubscriptionSource Subscriptions =>
        new(this[Part.Publisher], Settings.SubscriberQueue, WhenStopped, () => Stopped.IsCompleted, ReadDeadline);

    public ReadDeadline ReadDeadline { get; }

    /// <summary>The node's id at startup. <c>Directory.Self</c> has the current id, which can differ.</summary>
    public NodeId StartedAs { get; }

    /// <summary>Generates the unique id of each version of a presence.</summary>
    public RefSource Refs { get; }

    public TimeProvider Clock { get; }

    public TimeProvider SystemClock { get; }

    public PresenceJsonSetup? Json { get; init; }

    public UnmarkedFields? UnmarkedFields { get; init; }

    public LastSeenTimes LastSeen { get; }

    /// <summary>The visible presences of each shard.</summary>
    public ImmutableArray<ShardView> Views { get; }

    /// <summary>The visible and the invisible presences of each shard.</summary>
    public ImmutableArray<ShardViewPair> ViewPairs { get; }

    public NodeDirectory Directory { get; }

    public ProcessLoad Load { get; init; } = ProcessLoad.Shared;

    public TrafficTable Traffic { get; } = new();

    public PeerPorts Ports { get; init; }

    public LeaseOptions LeaseOptions { get; init; } = new();

    /// <summary>The seed for the random numbers of the protocol's state machines.</summary>
    public ulong RandomSeed { get; init; }

    public Quarantines Quarantines { get; } = new();

    public GossipView Gossip { get; } = new();

    public LoginRegistry Logins { get; }

    public BanView Bans { get; } = new();

    /// <summary>Null if the node has no store.</summary>
    public NodeStore? Store { get; }

    public StoreHealth StoreHealth { get; }

    public MessageExchange Messages { get; }

    public PresenceMetrics Metrics { get; }

    public BackgroundTasks Background { get; }

    public NodeGauges Gauges { get; }

    public ShardCalls Calls { get; }

    public NodeEvents Events { get; } = new();

    /// <summary>Completes when the actors that start before the shards can receive messages.</summary>
    public TaskCompletionSource ActorsStarted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes with the shards once this node's identity is confirmed.</summary>
    public Task<IReadOnlyList<IActorRef>> Shards => _started.Task;

    /// <summary>Completes once the node has caught up with its peers. Fails if the node stops first.</summary>
    public Task Synced => _synced.Task;

    /// <summary>
    /// Completes once the node is synced and the listeners that must miss nothing have subscribed. Fails if the node stops first.
    /// </summary>
    public Task Ready => _ready.Task;

    public Task<string> Stopped => _stopped.Task;

    /// <summary>Completes with <see cref="Stopped"/>, or earlier when the <see cref="ReadDeadline"/> of a withdrawal passes.</summary>
    public Task<string> StoppedForApplication => Stopped.IsCompleted ? Stopped : _stoppedForApplication.Task;

    public bool HasWithdrawn => _withdrawn.IsCancellationRequested;

    /// <inheritdoc cref="TrackerStoppedException.HostClock"/>
    /// <remarks>Set before the node leaves.</remarks>
    public TimeProvider? HostClock { get; set; }

    /// <summary>Whether the node stopped without being asked to. Final once <see cref="Stopped"/> has completed.</summary>
    public bool HasFailed { get; private set; }

    public int ShardOf(string topic) => StableHash.ShardOf(topic, Settings.ShardCount);

    public ShardViewPair ViewPairOf(string topic) => ViewPairs[ShardOf(topic)];

    public ShardView ViewOf(string topic) => Views[ShardOf(topic)];

    /// <summary>Records a membership decision after <see cref="Directory"/> has applied it. Only the supervisor calls this.</summary>
    public void Apply(MembershipEffect effect)
    {
        Quarantines.Apply(effect);
        switch (effect)
        {
            case MembershipEffect.NodeLive(var record):
                Traffic.Add(record.Node.Address);
                break;
            case MembershipEffect.NodeRemoved(var node, _) when !Directory.Knows(node.Address):
                Traffic.Remove(node.Address);
                break;
        }
    }

    public void ShardsStarted(IReadOnlyList<IActorRef> shards) => _started.TrySetResult(shards);

    public long EstimatePresenceBytes() => Views.Sum(view => view.EstimatedBytes) + ViewPairs.Sum(pair => pair.Invisible.EstimatedBytes);

    /// <summary>Makes <see cref="Ready"/> wait until the task completes or fails. Has no effect if the node is already synced.</summary>
    public void DelayReady(Task prerequisite)
    {
        lock (_readyPrerequisites)
            _readyPrerequisites.Add(prerequisite);
    }

    /// <summary>Completes <see cref="Synced"/> at once, and <see cref="Ready"/> after the tasks that delay it.</summary>
    public async Task BecomeReadyAsync()
    {
        _synced.TrySetResult();
        Task prerequisites;
        lock (_readyPrerequisites)
            prerequisites = Task.WhenAll(_readyPrerequisites);
        await prerequisites.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_ready.TrySetResult())
            PresenceActivities.CaughtUp(_createdAt, Directory.Self.Address);
    }

    /// <summary>Whether the node is joined and synced and all its shards work.</summary>
    public bool IsReady => _ready.Task.IsCompletedSuccessfully && !_stopped.Task.IsCompleted && Volatile.Read(ref _shardsDown).IsEmpty;

    public void ShardStaysDown(int shard)
    {
        ImmutableInterlocked.Update(ref _shardsDown, down => down.Add(shard));
        Metrics.ShardStaysDown(shard);
    }

    /// <returns>Null unless the node has stopped or the topic's shard is permanently down.</returns>
    public Exception? FailureOf(string topic)
    {
        if (_stopped.Task.IsCompleted)
            return _createException!();

        var shard = ShardOf(topic);
        return Volatile.Read(ref _shardsDown).Contains(shard) ? new ShardUnavailableException(shard, cause: null) : null;
    }

    /// <summary>Logs the error of a full queue and returns it. A caller that fills a queue is unlikely to await its calls.</summary>
    public Exception ReportRejected(LimitExceededException error)
    {
        if (_rejectionLog.ShouldLog(error.Allowed))
            Events.Log.WaitingCallsRejected(error.Message);
        return error;
    }

    public void TellUnlessStopped(Part part, object message)
    {
        if (!Stopped.IsCompleted)
            this[part].Tell(message, ActorRefs.NoSender);
    }

    public void OnWithdrawn()
    {
        Store?.OnWithdrawn();
        _withdrawn.Cancel();
        _ = EndApplicationWaitsAsync();

        async Task EndApplicationWaitsAsync()
        {
            await Task.Delay(ReadDeadline.Grace, SystemClock).ConfigureAwait(false);
            FailReady(new TrackerStoppedException(TrackerStoppedException.RequestedReason));
            _stoppedForApplication.TrySetResult(TrackerStoppedException.RequestedReason);
        }
    }

    public CancellationTokenRegistration WhenStopped(Action<Exception> callback) => _stopping.Token.UnsafeRegister(_reportStop, callback);

    /// <exception cref="TrackerStoppedException">The node has stopped.</exception>
    public void ThrowIfStopped()
    {
        if (_stopped.Task.IsCompleted)
            throw _createException!();
    }

    /// <summary>
    /// Records that the node has stopped, and fails all pending calls. Only the first call counts: a crashed supervisor reports the
    /// reason, and the instance that Akka.NET starts in its place then stops without knowing it.
    /// </summary>
    /// <param name="createException">
    /// Null for a requested shutdown. Each caller gets a new exception, because a rethrown one accumulates stack traces.
    /// </param>
    public void MarkStopped(Func<TrackerStoppedException>? createException)
    {
        if (_stopped.Task.IsCompleted)
            return;

        HasFailed = createException is not null;
        _createException = createException ?? (() => new(TrackerStoppedException.RequestedReason) { HostClock = HostClock });
        var exception = _createException();
        _started.TrySetException(exception);
        _synced.TrySetException(exception);
        FailReady(exception);

        // Marks the exceptions as observed, because these tasks may never be awaited. Awaiting them still throws.
        _ = _started.Task.Exception;
        _ = _synced.Task.Exception;
        _stopped.TrySetResult(exception.Reason);
        _stoppedForApplication.TrySetResult(exception.Reason);
        _stopping.Cancel();
        Metrics.Dispose();
    }

    private void FailReady(Exception cause)
    {
        _ready.TrySetException(cause);
        _ = _ready.Task.Exception;
    }
}
