using System.Numerics;
using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Makes a cluster send its joins and leaves to one shared <em>receiver</em>: a webhook, or a handler that runs on one node. Each change
/// should arrive once, and the receiver must end up with the cluster's list despite crashes and partitions. Every node with the webhook or
/// handler, called a <em>reporter</em>, runs this state machine. The receiver skips known ids and keeps the latest event of each key.
/// </summary>
/// <remarks>
/// <para>Each topic has one owner among the reporters, which sends its events (<see cref="EventRouter"/>). The others keep standby copies,
/// and send them if the owner disappears (<see cref="ReporterMonitor"/>).</para>
/// <para>Nodes can list different presences for a while, so a report can turn out to be wrong. A node therefore <em>follows</em> each key
/// that it has reported until every reporter has seen the key's last change, and sends a <em>correction</em>, the key's current state, if
/// needed. If the affected keys are unknown, one node sends a <em>reset</em>, which voids earlier reports, and then a join for every
/// presence. An event normally has an id that all nodes derive, and gets a <em>unique</em> id if it must not be skipped.</para>
/// <para>The inputs follow the node's lifetime: <c>Started</c>; then changes, ticks and delivery results; <c>Stopping</c> before the node
/// leaves the cluster; and <c>ReadingEnded</c>, after which it only delivers its backlog.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ReportingCore
{
    private readonly ReportingOptions _options;
    private readonly NodeDirectory _directory;
    private readonly ReportingClock _clock = new();
    private readonly SortedDictionary<string, TopicView> _topics = new(StringComparer.Ordinal);

    // Who reports.
    private readonly MemberHistory _members;
    private readonly ReporterTable _reporters;
    private readonly ReporterMonitor _monitor;
    private readonly Stability _stability; // Finds the stable time, up to which every reporter has seen every change.

    // The path of an event.
    private readonly ReporterChoice _choice; // Decides which reporter sends it.
    private readonly EventRouter _router; // Puts it into the backlog of _dispatch, or into _standby.
    private readonly EventDispatch _dispatch;
    private readonly StandbyLog _standby;

    // Corrections and resets.
    private readonly FollowedKeys _keys;
    private readonly UnstableReports _unstable; // This node's last reports, which it lists in its status when it stops.
    private readonly HandoverCheck _handover; // Looks for the changes in such a list of another reporter.
    private readonly RecoveryWindows _recovery; // The periods of extra caution, such as following all keys.
    private readonly ResetPlan _reset;

    // What this node has last published to the other reporters.
    private ReporterStatus? _status;
    private bool _hasTicked;

    // Once reading has ended, _topics is out of date, so no correction or join may be built from it.
    private bool _hasReadingEnded;

    public ReportingCore(ReportingOptions options, NodeDirectory directory)
    {
        (_options, _directory) = (options, directory);
        _stability = new(options);
        _members = new(directory);
        _reporters = new(directory, _clock, _members, _stability);
        _standby = new(options);
        _unstable = new(_clock);
        _dispatch = new(options, directory.Self.Incarnation.ProcessId, _unstable);
        _keys = new(options.BytesMax, _clock, _dispatch, _topics, OnKeyEvicted);
        _handover = new(_keys, _standby, _topics);
        _recovery = new(options, _clock, _stability, _keys);
        _reset = new(_clock);
        _choice = new(options, directory, _members, _stability, _reporters, _recovery);
        _router = new(directory, _clock, _members, _reporters, _choice, _keys, _recovery, _reset, _standby, _dispatch);
        var takeover = new Takeover(options, _clock, _stability, _choice, _standby, _dispatch, _keys);
        _monitor = new(options, directory, _clock, _members, _stability, _reporters, _keys, _recovery, _reset, _handover, takeover);
    }

    /// <summary>The estimated memory of the queued events.</summary>
    public long BacklogBytes => _dispatch.Bytes;

    /// <summary>Whether no event or reset is queued or in flight.</summary>
    public bool IsDrained => _reset.InFlight is null && _dispatch.OldestSince is null;

    /// <summary>Whether the node has an event, a correction or a reset to deliver.</summary>
    internal bool OwesReports => !IsDrained || _reset.PendingSince is not null || _keys.HasCorrections || _dispatch.HasDroppedKeys;

    /// <summary>Whether the node has nothing left to deliver, correct or wait for.</summary>
    internal bool IsSettled => !OwesReports && !_recovery.MayViewsDiffer && _status is { BehindSeconds: 0, IsRepairing: false };

    /// <summary>Whether the node has nothing left to do and no longer publishes status updates to the other reporters.</summary>
    internal bool IsIdle => IsSettled && _stability.IsIdle;

    /// <summary>The estimated memory of the standby copies and the followed keys.</summary>
    public long RememberedBytes => _standby.Bytes + _keys.Bytes;

    /// <summary>Whether the other reporters know that this node is stopping. If it leaves before that, they may send a reset.</summary>
    public bool IsStopAcknowledged => _stability.IsAcknowledged;

    private MonotonicTime Now => _clock.Now;

    private long UnixNow => _clock.UnixNow;

    /// <summary>Counts the undelivered events. Call it only after the last input.</summary>
    public int CountUndelivered() => _dispatch.CountEvents() + (_reset.InFlight is null ? 0 : 1);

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
            case ReportingInput.RegistryChanged(var diff):
                _monitor.OnRegistryChanged(diff);
                break;
            case ReportingInput.Tick:
                Tick(effects);
                break;
            case ReportingInput.PortClosed(var address):
                _monitor.OnPortClosed(address);
                break;
            case ReportingInput.BatchCompleted(var shard, var isDelivered):
                CompleteBatch(shard, isDelivered, effects);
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
        }

        SendWhatIsDue(effects);

        // The reporters confirm each other's changes only on demand, so that an idle cluster causes no traffic.
        if (input is ReportingInput.TopicChanged || _keys.LastChangedAt == Now)
            _stability.KeepAdvancing(Now);

        // Changes are frequent, so their effect on the status waits for the next tick. A stopping node may not have one.
        if (input is not ReportingInput.TopicChanged || _reporters.IsStopping)
            PublishStatus(effects);
    }

    private void Start(ReportingInput.Started started, List<ReportingEffect> effects)
    {
        _monitor.Start(started.Registry);
        var isFirst = !_reporters.Listed.Any();
        foreach (var topic in started.Topics)
        {
            _topics[topic.Topic] = topic;
            if (isFirst)
                _dispatch.BacklogOf(topic.Topic).AddJoinsOfAll(topic, UnixNow, Now);
            else if (_reporters.IsOwnedByThisNode(topic.Topic))
                ReportJoinsOfThisSecond(topic);
        }

        if (_options.Restarts > 0)
            _reset.Plan(ResetCause.BacklogLost);
        if (!isFirst)
            return;

        // Presences of other nodes mean that the cluster is older than this node, and may have had a reporter. That one may have used the
        // ids of their leaves, which the receiver would then skip. Events of followed keys get unique ids, so follow all keys.
        if (started.Topics.SelectMany(topic => topic).Any(presence => presence.Node.Address != _directory.Self.Address))
            _recovery.FollowAllKeys(_options.StabilityWait);

        // The receiver may still have the users of a previous cluster.
        effects.Add(_reset.TakeFirst());
    }

    // A presence has its time in whole seconds, so the other reporters leave all joins of the second in which this node starts to it.
    private void ReportJoinsOfThisSecond(TopicView topic)
    {
        foreach (var joined in KeyEvent.Joins(topic, presence => presence.SinceUnixSeconds >= UnixNow / 1000, UnixNow))
        {
            _dispatch.BacklogOf(topic.Topic).Add(joined, Now);
            if (joined.ChangesKey)
                _keys.Report(joined, usesUniqueId: false, mayOthersReport: true);
        }
    }

    private void Stop()
    {
        _reporters.IsStopping = true;
        _stability.RequestAcknowledgement();
        _monitor.CheckMembership(probes: null);
        if (_hasReadingEnded)
            return;

        foreach (var left in _choice.LeavesThatOnlyThisNodeKnows(_topics.Values, UnixNow))
        {
            _dispatch.BacklogOf(left.Presence.Topic).Add(_dispatch.WithUniqueId(left), Now);
        }
    }

    private void OnTopicChanged(TopicDiff diff, List<ReportingEffect> effects)
    {
        if (diff.After.MetaCount == 0)
            _topics.Remove(diff.Topic);
        else
            _topics[diff.Topic] = diff.After;

        var events = KeyEvent.Of(diff, UnixNow);
        Array.ForEach(events, _handover.Observe);
        _router.Route(diff, events, effects);
    }

    private void SendWhatIsDue(List<ReportingEffect> effects)
    {
        // A stopped reporter may have reported changes that never reached this node. TryCorrect handles each of them once, and
        // fails if this node does not even know the key.
        var hasWaitedForChanges = Now >= _handover.Deadline || _reporters.IsStopping;
        if (hasWaitedForChanges && !_handover.TryCorrect())
            _reset.Plan(ResetCause.ReporterLost);
        if (!_hasReadingEnded)
            _keys.Correct();
        if (_reset.InFlight is null)
            _dispatch.Send(Now, _hasReadingEnded ? null : _keys.StateOf, effects);
    }

    /// <summary>Plans a reset if a followed key was forgotten for lack of memory while the receiver may have it wrong.</summary>
    /// <param name="wasDisputed">Whether another reporter may have reported the key too.</param>
    private void OnKeyEvicted(string topic, bool neededCorrection, bool wasDisputed)
    {
        // While this node follows all keys, it reports the key's next change itself, even though it has forgotten the key.
        var mayOwnerOmitChange = !_recovery.FollowsAllKeys && _reporters.IsOwnerCoalescing(topic);

        // While this node hands topics over to a new reporter, both report them.
        var mayBeReportedTwice = wasDisputed && _reporters.IsHandingOver;

        // A repair is the period in which this node corrects what it sent while a reporter was unreachable. While one is still missing, the
        // reset can wait: the monitor plans it when that reporter returns or is given up.
        var isCatchingUp = _recovery.IsRepairing && !_reporters.IsAnyMissing;
        if (neededCorrection || mayOwnerOmitChange || mayBeReportedTwice || isCatchingUp)
            _reset.Plan(ResetCause.TooManyKeys);
    }

    /// <summary>Looks for failed reporters, forgets what all reporters have seen, and sends a reset that is due.</summary>
    private void Tick(List<ReportingEffect> effects)
    {
        _hasTicked = true;

        // UnixNow runs ahead of this machine's clock to match the fastest reporter. Shrink that lead only while statuses are exchanged,
        // because they restore it if the other clock is still ahead.
        if (!_stability.IsIdle)
            _clock.Decay();
        _monitor.CheckMembership(probes: effects);
        _monitor.ReadStatuses();

        // A reporter with a full backlog sends only net changes, so it may omit the one that reverses a report of this node.
        if (_recovery.FollowsAllKeys && _reporters.IsAnyCoalescing)
            _recovery.KeepFollowingAllKeys(_options.StabilityWait);
        _standby.Expire(_stability, Now);
        if (!_recovery.MayViewsDiffer)
            _keys.ForgetStable(_stability, _members, _reporters);
        if (_reset.TakeDue() is { } reset)
            effects.Add(reset);
    }

    private void CompleteBatch(int shard, bool isDelivered, List<ReportingEffect> effects)
    {
        // A join that arrives after a reset puts its key online again, and even a batch that failed may have arrived. If the user has left
        // since, no leave may follow, because the reset took its place. Correct such keys, unless a report with a unique id has done so.
        var reopened = _dispatch
            .InFlightOf(shard)
            .Where(sent => sent.At < _reset.Latest && sent is { ChangesKey: true, IsLeave: false } && !_keys.IsListed(sent.Presence));
        foreach (var came in reopened.Where(came => !_keys.WasReportedWithUniqueId(came.Presence)))
            _keys.PlanCorrection(came);
        // False means that the keys of failed batches exceeded the memory limit, and will not be retried.
        if (!_dispatch.Complete(shard, isDelivered, Now, effects))
            _reset.Plan(ResetCause.TooManyKeys);
    }

    private void CompleteReset(bool isDelivered)
    {
        var reset = _reset.Complete();

        // The first reporter queued all joins when it started. That suffices unless another reporter's events overtook the reset.
        // Without presences, there is no join to repeat and no key to follow.
        var isFirst = reset is { Cause: ResetCause.FirstReporter, IsRetry: false };
        if (isDelivered && isFirst && (!_monitor.HasMetReporter || _topics.Count == 0))
            return;
        if (!isDelivered || _hasReadingEnded)
        {
            _reset.PlanRetry(reset.Cause);
            return;
        }

        foreach (var topic in _topics.Values)
            _dispatch.BacklogOf(topic.Topic).AddJoinsOfAll(topic, UnixNow, Now);

        // This node has now reported every key, so it follows every key until this moment is stable. After a reset of a running cluster, it
        // also covers the changes that are still on their way.
        _recovery.FollowAllKeys(isFirst ? TimeSpan.Zero : _options.StabilityWait);
    }

    private void PublishStatus(List<ReportingEffect> effects)
    {
        // The status shows a reset as pending until the joins after it are delivered, so that another reporter can repeat it.
        var oldest = _dispatch.OldestSince;
        _reset.ClearIfDelivered(oldest);

        // If this node disappears, the others resend their standby copies back to the age of its backlog, so that must be an upper bound.
        // It is announced from 5 s on, doubled and rounded up to a power of two, so that the status rarely changes. A stopping node
        // announces it from 1 s on, because it has no later chance.
        var age = (ulong)(Now - oldest ?? TimeSpan.Zero).TotalSeconds;
        var behind = age < (_reporters.IsStopping ? 1UL : 5UL) ? 0 : (long)BitOperations.RoundUpToPowerOf2(2 * age);

        // A null BehindSeconds marks this node as new until its first tick, so that the others do not take it for a returning one. Nodes of
        // release 0.2.0 keep its topics meanwhile, so beside them it stays new until they have reported the leaves that only they see.
        // Now is zero at the first input.
        var isNew = !_hasTicked || (Now < default(MonotonicTime) + _options.SettleTime && _reporters.HasLegacyReporter);

        // For the other reporters, this node is repairing until it has delivered every correction that it owes.
        var isDeliveringRepair = _status is { IsRepairing: true } && oldest <= _recovery.RepairEndsAt;
        var status = new ReporterStatus(
            isNew && behind == 0 && !_reporters.IsStopping ? null : behind,
            _reporters.StartedAtUnix,
            _reset.PendingSince,
            _recovery.IsRepairing || isDeliveringRepair || _keys.HasCorrections || _dispatch.HasDroppedKeys
        )
        {
            IsStopping = _reporters.IsStopping,
            IsCoalescing = _dispatch.IsCoalescing,
            Unstable = _reporters.IsStopping ? _unstable.Encode(_stability, _members, _reporters) : null,
            Round = _stability.Round,
            View = _stability.View,
        };
        if (status != _status)
            effects.Add(new ReportingEffect.Register((status with { Clock = UnixNow }).ToMeta()));
        _status = status;
    }
}
