using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Makes a cluster send its joins and leaves to one shared <em>receiver</em>: a webhook or an event handler. A <em>presence</em> is one
/// connection of a user (its <em>key</em>) in a <em>topic</em>, such as a chat room, and every node has a replicated copy of all presences.
/// Each change should arrive once, and the receiver must end up with the right list despite crashes and network partitions.
/// </summary>
/// <remarks>
/// <para>Every node that has the webhook or handler is a <em>reporter</em>, and runs this state machine. It does no I/O: the caller passes
/// inputs, and executes the effects. A hash assigns each topic to one reporter, which sends its events.</para>
/// <para>The copies of two nodes can differ for a while, so a sent event can turn out to be wrong. There are two remedies. A
/// <em>correction</em> resends the current state of one key. If the affected keys are unknown, a <em>reset</em> tells the receiver to
/// discard all earlier events, and a join for every presence follows.</para>
/// <para>The receiver skips event ids that it knows. All nodes derive the same id for a change, so that repeating it is harmless. An event
/// that must not be skipped gets a <em>unique id</em> instead.</para>
/// <para>A node that has sent an event <em>follows</em> its key until all reporters have seen that change: it sends the key's next join or
/// leave too, whoever is assigned the topic by then. For example, a node that sent "Ann left" during a partition sends "Ann joined" when it
/// sees her again, because the nodes that never lost her see no change. <c>FollowAllKeys</c> follows every key, with unique ids.</para>
/// </remarks>
internal sealed class ReportingCore
{
    /// <summary>The topic in which the reporters list themselves.</summary>
    internal const string Topic = "presence:handlers";

    private readonly ReportingOptions _options;
    private readonly ReportingClock _clock = new();
    private readonly SortedDictionary<string, TopicView> _topics = new(StringComparer.Ordinal); // This node's copy of the presences.

    private readonly ReporterTable _reporters;
    private readonly ReporterMonitor _monitor; // Notices when other reporters come and go.
    private readonly StatusPublisher _status; // Tells them how far behind this node is, and whether it is stopping.
    private readonly Stability _stability; // Exchanges acknowledgements with them, to learn which changes all have seen.

    private readonly ReporterChoice _choice; // Decides which reporter sends an event.
    private readonly EventRouter _router; // Puts the event into _dispatch or _standby accordingly.
    private readonly EventDispatch _dispatch; // Queues this node's events, and sends them in batches.
    private readonly StandbyLog _standby; // Copies of the other reporters' events, to resend if one of them fails.

    private readonly FollowedKeys _keys; // The keys that this node has reported recently, and their corrections.
    private readonly HandoverCheck _handover; // Verifies that the last changes that a stopped reporter sent have reached this node.
    private readonly RecoveryWindows _recovery; // The periods after a failure or a reset, in which this node sends extra events.
    private readonly ResetRules _resets; // Decides when a reset is needed.
    private readonly ResetPlan _reset;

    // Set when the caller has stopped passing changes. _topics is then out of date, so no correction or join may be built from it.
    private bool _hasReadingEnded;

    // No event so far has a later time, in Unix milliseconds.
    private long _lastEventAt;

    /// <param name="directory">The current members of the cluster.</param>
    public ReportingCore(ReportingOptions options, NodeDirectory directory)
    {
        _options = options;
        var members = new MemberHistory(directory);
        var unstable = new UnstableReports(_clock);
        _stability = new(options);
        _reporters = new(directory, _clock);
        _standby = new(options);
        _dispatch = new(options, directory.Self.Incarnation.ProcessId, unstable);
        _keys = new(options.BytesMax, _clock, _dispatch, _topics);
        _handover = new(options, _clock, _reporters, _keys, _standby, _topics);
        _recovery = new(options, _clock, _stability, _keys);
        _reset = new(_clock);
        var views = new ViewComparison(_clock, members, _stability, _reporters);
        _resets = new(options, _clock, _reporters, views, _keys, _recovery, _reset);
        _choice = new(options, members, _stability, _reporters, _recovery);
        _router = new(options, _clock, members, _stability, _reporters, _choice, _keys, _recovery, _reset, _standby, _dispatch);
        _monitor = new(
            options,
            directory,
            _clock,
            members,
            _stability,
            _reporters,
            views,
            _keys,
            _recovery,
            _reset,
            _resets,
            _handover,
            _router
        );
        _status = new(_clock, members, _stability, _reporters, _keys, _recovery, _reset, _dispatch, unstable);
        _keys.Evicted += _resets.OnFollowedKeyEvicted;
    }

    /// <summary>The estimated memory of the queued events.</summary>
    public long BacklogBytes => _dispatch.Bytes;

    /// <inheritdoc cref="EventDispatch.WaitingBytes"/>
    internal long WaitingBytes => _dispatch.WaitingBytes;

    /// <summary>The estimated memory of the copies of other reporters' events, and of the recently reported keys.</summary>
    public long RememberedBytes => _standby.Bytes + _keys.Bytes;

    /// <summary>Whether no event or reset is queued or in flight.</summary>
    public bool IsDrained => _reset.InFlight is null && _dispatch.OldestSince is null;

    /// <summary>Whether the other reporters know that this node is stopping. If it leaves before that, they may send a reset.</summary>
    public bool IsStopAcknowledged => _stability.IsAcknowledged;

    /// <summary>Whether this node has stopped as the last of its cluster, so that no other can send its undelivered events.</summary>
    public bool WasLastNode { get; private set; }

    /// <summary>Whether the node has an event, a reset, a correction or the retry of a failed batch to deliver.</summary>
    internal bool OwesReports => !IsDrained || _reset.PendingSince is not null || _keys.HasCorrections || _dispatch.HasDroppedKeys;

    /// <summary>Whether the node owes nothing, has recovered from all failures, and has told the other reporters so.</summary>
    internal bool IsSettled =>
        !OwesReports && !_recovery.MayViewsDiffer && _status.Last is { IsNew: false, BehindSeconds: 0, IsRepairing: false };

    /// <summary>Whether the node has also stopped exchanging acknowledgements.</summary>
    internal bool IsIdle => IsSettled && _stability.IsIdle;

    /// <summary>Counts the undelivered events. Call it only after the last input.</summary>
    public int CountUndelivered() => _dispatch.CountEvents() + (_reset.InFlight is null ? 0 : 1);

    /// <summary>Handles one input, and appends what the caller must do to <paramref name="effects"/>.</summary>
    /// <param name="unixNow">This machine's wall clock in Unix milliseconds.</param>
    public void Handle(ReportingInput input, MonotonicTime now, long unixNow, List<ReportingEffect> effects)
    {
        _clock.Advance(now, unixNow);
        switch (input)
        {
            case ReportingInput.Started started:
                Start(started, effects);
                break;
            case ReportingInput.TopicChanged(var diff):
                OnTopicChanged(diff, effects);
                break;
            case ReportingInput.RegistryChanged(var diff): // Another reporter has come, gone or published its status.
                _monitor.OnRegistryChanged(diff);
                break;
            case ReportingInput.Tick:
                Tick(effects);
                break;
            case ReportingInput.PortClosed(var address): // A node refuses connections, so its process has ended.
                _monitor.OnPortClosed(address);
                break;
            case ReportingInput.BatchCompleted completed:
                CompleteBatch(completed, effects);
                break;
            case ReportingInput.ResetCompleted(var isDelivered):
                CompleteReset(isDelivered);
                break;
            case ReportingInput.Stopping when !_reporters.IsStopping:
                Stop();
                break;
            case ReportingInput.ReadingEnded:
                _hasReadingEnded = true;
                break;
            case ReportingInput.NodeLeft(var stoppingFor) when _monitor.IsLastNode:
                // Dated at the start of the shutdown, because the users may since have joined a new process that is not in this cluster.
                _router.RouteLastLeaves(_topics.Values, Math.Max(_lastEventAt + 1, _clock.UnixNow - (long)stoppingFor.TotalMilliseconds));
                WasLastNode = true;
                break;
        }

        SendWhatIsDue(effects);
        if (input is ReportingInput.TopicChanged || !IsDrained || _dispatch.HasDroppedKeys)
            _lastEventAt = _clock.UnixNow;

        // Acknowledgements are exchanged only after a topic or a reported key has changed, so that an idle cluster causes no traffic.
        if (input is ReportingInput.TopicChanged || _keys.LastChangedAt == _clock.Now)
            _stability.KeepAdvancing(_clock.Now);

        // Topics change often, so their effect on the status waits for the next Tick, a second at most. A stopping node cannot wait.
        if (input is not ReportingInput.TopicChanged || _reporters.IsStopping)
            _status.Publish(effects);
    }

    private void Start(ReportingInput.Started started, List<ReportingEffect> effects)
    {
        // The registry is the internal topic in which each reporter publishes its status.
        _monitor.Start(started.Registry, started.Topics);

        // The first reporter sends every presence. The others leave a join to a later reporter if it is dated at or after that one's start.
        // Dates are whole seconds, so a later reporter must also send the joins from earlier in this second. A repeat is harmless.
        var isFirst = !_reporters.Listed.Any();
        foreach (var topic in started.Topics)
        {
            _topics[topic.Topic] = topic;
            if (isFirst)
                _dispatch.BacklogOf(topic.Topic).AddJoinsOfAll(topic, _clock.UnixNow, _clock.Now);
            else
                _router.RouteJoinsOfThisSecond(topic);
        }

        _resets.OnStarted();
        if (!isFirst)
            return;

        // If the cluster was already running, this node may still list a presence whose leave an earlier reporter sent. The join above puts
        // it online again, and the receiver, which remembers ids across a reset, would skip the leave. Following gives that a unique id.
        if (started.Topics.SelectMany(topic => topic).Any(presence => presence.Node.Address != _reporters.Self.Address))
            _recovery.FollowAllKeys(_options.StabilityWait);

        // The receiver may still have the users of a previous cluster.
        effects.Add(_reset.TakeFirst());
    }

    private void Stop()
    {
        _reporters.IsStopping = true;
        _stability.RequestAcknowledgement();
        _monitor.CheckMembership(probes: null); // Without testing the ports of suspected nodes.
        if (_hasReadingEnded)
            return;

        // This node may still list users of a failed node that the newer reporters never saw. They could not report those leaves.
        foreach (var left in _choice.LeavesThatOnlyThisNodeKnows(_topics.Values, _clock.UnixNow))
        {
            _dispatch.BacklogOf(left.Presence.Topic).Add(_dispatch.WithUniqueId(left), _clock.Now);
        }
    }

    private void OnTopicChanged(TopicDiff diff, List<ReportingEffect> effects)
    {
        if (diff.After.MetaCount == 0) // No presence is left.
            _topics.Remove(diff.Topic);
        else
            _topics[diff.Topic] = diff.After;

        var events = KeyEvent.Of(diff, _clock.UnixNow);
        Array.ForEach(events, _handover.Observe);
        _router.Route(diff, events, effects);
    }

    private void SendWhatIsDue(List<ReportingEffect> effects)
    {
        // A stopped reporter may have sent changes that never reached this node.
        if (!_handover.TryCorrect())
            _resets.OnHandoverFailed();
        if (!_hasReadingEnded)
            _keys.Correct();

        // The receiver would discard an event that arrives before the reset, so events wait. StateOf builds retries.
        if (_reset.InFlight is null)
            _dispatch.Send(_clock.Now, _hasReadingEnded ? null : _keys.StateOf, effects);
    }

    private void Tick(List<ReportingEffect> effects)
    {
        _status.HasTicked = true;
        _monitor.Tick(effects);
        _standby.Expire(_stability, _clock.Now);
        if (_reset.TakeDue() is { } reset)
            effects.Add(reset);
    }

    private void CompleteBatch(ReportingInput.BatchCompleted completed, List<ReportingEffect> effects)
    {
        // A reset does not wait for the batches in flight. If this one arrived after a newer reset, its old joins put users online whose
        // leaves the reset has replaced. Correct those keys, even if the delivery seemed to fail.
        var sent = _dispatch.InFlightOf(completed.Shard);
        _keys.PlanCorrectionOfOvertaken(completed.Postponed.Count == 0 ? sent : sent.Except(completed.Postponed), resetAt: _reset.Latest);

        if (!_dispatch.Complete(completed, _clock.Now, effects))
            _resets.OnDroppedKeysEvicted();
    }

    private void CompleteReset(bool isDelivered)
    {
        var reset = _reset.Complete();

        // The cluster's first reporter has queued all joins in Start. It must repeat them only if there are any, and another reporter has
        // appeared since, whose events the reset may have discarded.
        var isFirst = reset is { Cause: ResetCause.FirstReporter, IsRetry: false };
        if (isDelivered && isFirst && (!_monitor.HasMetReporter || _topics.Count == 0))
            return;
        if (!isDelivered || _hasReadingEnded)
        {
            _reset.PlanRetry(reset.Cause);
            return;
        }

        foreach (var topic in _topics.Values)
            _dispatch.BacklogOf(topic.Topic).AddJoinsOfAll(topic, _clock.UnixNow, _clock.Now);

        // This node has now sent every key, so it follows them all until the other reporters have caught up with this moment. After any
        // reset but the cluster's first, it follows them for StabilityWait (7 s by default) longer, because changes are still replicating.
        _recovery.FollowAllKeys(isFirst ? TimeSpan.Zero : _options.StabilityWait);
    }
}
