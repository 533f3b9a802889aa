namespace PresenceTracker.Simulator.Reporting;

/// <summary>Runs the <see cref="ReportingCore"/> of one node, as <c>EventReporter</c> does in production.</summary>
internal sealed class SimulatedReporter(SimulatedNode node, ReportingOptions options)
{
    public const string RegistryTopic = "presence:handlers";

    // A host closes its web server between the two steps of a graceful shutdown.
    private static readonly TimeSpan LeavesAfter = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    private readonly SortedDictionary<string, TopicView> _topics = new(StringComparer.Ordinal);
    private Meta? _unwritten;
    private bool _isWriting;
    private MonotonicTime? _drainsUntil;

    /// <summary>Null until the node is synced.</summary>
    public ReportingCore? Core { get; private set; }

    public bool IsStopping { get; private set; }

    public bool IsSettled => Core is { IsSettled: true } && !_isWriting;

    public bool IsIdle => Core is { IsIdle: true } && !_isWriting;

    /// <summary>When the node last began to send a reset, in Unix milliseconds; null if it never has.</summary>
    public long? ResetAt { get; private set; }

    /// <summary>Whether the node has left its cluster gracefully.</summary>
    public bool HasLeft => _drainsUntil is not null;

    /// <summary>The keys that the node lists, as <see cref="ReceiverState.NameOf"/> writes them.</summary>
    public IEnumerable<string> Listed =>
        ApplicationTopics.SelectMany(topic => topic.Keys.Select(key => ReceiverState.NameOf(topic.Topic, key)));

    /// <summary>The presences that the node lists, without the internal ones.</summary>
    public IEnumerable<Presence> Presences => ApplicationTopics.SelectMany(topic => topic);

    private IEnumerable<TopicView> ApplicationTopics => _topics.Values.Where(topic => IsApplicationTopic(topic.Topic));

    public static ReportingOptions OptionsOf(SwarmOptions swarm) =>
        new("receiver", "connection:reporter", swarm.Shards, swarm.Membership.Swim.ProtocolPeriod);

    /// <summary>Waits for the batches that are on their way to the publisher. In production, the snapshot comes from the shards.</summary>
    public void Start() => node.Schedule(TimeSpan.FromMilliseconds(1) + (2 * node.Slowness), () => Start(waited: TimeSpan.Zero));

    public void OnDiff(TopicDiff diff)
    {
        _topics[diff.Topic] = diff.After;
        if (Core is null || HasLeft)
            return;

        if (diff.Topic == RegistryTopic)
            Handle(new ReportingInput.RegistryChanged(diff));
        else if (IsApplicationTopic(diff.Topic))
            Handle(new ReportingInput.TopicChanged(diff));
    }

    /// <param name="then">Makes the node leave its cluster.</param>
    /// <param name="after">How long the shutdown of the application takes; null for the usual time.</param>
    public void Stop(Action then, TimeSpan? after = null) =>
        node.Call(() =>
        {
            IsStopping = true;
            if (Core is not null)
                Handle(new ReportingInput.Stopping());
            node.Schedule(after ?? LeavesAfter, () => AwaitStopAcknowledgement(then, waited: TimeSpan.Zero));
        });

    /// <summary>The node has left or withdrawn. Its process lives on to deliver the backlog, from a view that no longer changes.</summary>
    public void Drain()
    {
        if (Core is null || HasLeft)
            return;

        _drainsUntil = node.Cluster.Events.Now + ReportingOptions.DrainTime;
        if (!Core.IsDrained)
            node.Cluster.Coverage.Add("backlog drained after a graceful leave");
        Handle(new ReportingInput.ReadingEnded());
        Handle(new ReportingInput.NodeLeft(LeavesAfter));
    }

    /// <summary>Runs the action after the delay if the node is running or draining by then.</summary>
    public void Schedule(TimeSpan after, Action action) => node.Cluster.Events.After(after, () =>
        {
            if (node.Cluster.Events.Now < _drainsUntil)
                action();
            else
                node.Schedule(TimeSpan.Zero, action);
        });

    private static bool IsApplicationTopic(string topic) => !topic.StartsWith("presence:", StringComparison.Ordinal);

    private void Start(TimeSpan waited)
    {
        if (Core is not null || IsStopping)
            return;

        var registry = _topics.GetValueOrDefault(RegistryTopic) ?? TopicView.Empty(RegistryTopic);
        if (waited < FirstReporter.WaitMax && FirstReporter.IsExpected(options.Name, registry, node.Directory))
        {
            node.Schedule(FirstReporter.PollInterval, () => Start(waited + FirstReporter.PollInterval));
            return;
        }

        Core = new ReportingCore(options, node.Directory);
        Handle(new ReportingInput.Started([.. ApplicationTopics.Where(topic => topic.MetaCount > 0)], registry));
        ScheduleTick();
    }

    private void AwaitStopAcknowledgement(Action then, TimeSpan waited)
    {
        if (Core is { IsStopAcknowledged: false } && waited < ReportingOptions.StopNoticeTimeout)
            node.Schedule(RetryAfter, () => AwaitStopAcknowledgement(then, waited + RetryAfter));
        else
            then();
    }

    private void ScheduleTick() => node.Schedule(node.Clock.RealTime(ReportingOptions.TickInterval), () =>
        {
            if (HasLeft)
                return;

            Handle(new ReportingInput.Tick());
            ScheduleTick();
        });

    private void Handle(ReportingInput input)
    {
        List<ReportingEffect> effects = [];
        Core!.Handle(input, node.Clock.Now, node.Cluster.UnixMillisecondsOf(node.Slot), effects);
        effects.ForEach(Execute);
    }

    private void Execute(ReportingEffect effect)
    {
        var cluster = node.Cluster;
        switch (effect)
        {
            case ReportingEffect.Send(_, var events, var isRetry) batch:
                if (isRetry)
                    cluster.Coverage.Add("dropped keys reported again");
                foreach (var report in events)
                    cluster.Check(checker => checker.Reported(node, report));
                cluster.Receiver.Send(node, batch, Handle);
                break;
            case ReportingEffect.SendReset(var before, var cause, _):
                cluster.Coverage.Add($"reset: {cause}");
                ResetAt = cluster.UnixMilliseconds;
                cluster.Receiver.SendReset(node, before, isDelivered => Handle(new ReportingInput.ResetCompleted(isDelivered)));
                break;
            case ReportingEffect.Register(var meta) when !HasLeft:
                cluster.Trace.Write(node, $"registers {meta}");
                _unwritten = meta;
                if (!_isWriting)
                    Write();
                break;
            case ReportingEffect.Probe(var address) when cluster.Network.IsPortClosed(node, address):
                node.Call(() => Handle(new ReportingInput.PortClosed(address)));
                break;
            case ReportingEffect.Coalesced:
                cluster.Coverage.Add("reports coalesced");
                break;
        }
    }

    private void Write()
    {
        _isWriting = _unwritten is not null;
        if (_unwritten is not { } meta)
            return;

        var id = new PresenceId(RegistryTopic, options.Name, options.Owner);
        var track = new WriteOperation.Track(
            id,
            node.NextRef(),
            meta,
            TimeSpan.Zero,
            OrUpdate: true,
            Since: node.Cluster.UnixMillisecondsOf(node.Slot) / 1000
        );
        node.Tell(node.ShardOf(RegistryTopic).Name, new SimulatedRequest(node, [track], results =>
            {
                if (results is not null && _unwritten == meta)
                    _unwritten = null;
                node.Schedule(results is null ? RetryAfter : TimeSpan.Zero, Write);
            }));
    }
}
