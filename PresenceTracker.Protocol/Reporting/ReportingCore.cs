using System.Numerics;
using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Decides which events this node sends to a receiver that the whole cluster shares: a webhook, or a handler that runs on one node.
/// The receiver skips known ids and keeps the latest event of each key (<c>came</c> for its first join, <c>went</c> for its last leave). It
/// must end up with the cluster's list.
/// </summary>
/// <remarks>
/// <para>Each topic has one reporting node, its <em>reporter</em> or owner, which sends each change under a <em>shared</em> id that all
/// nodes derive. The other nodes keep standby copies, and the next in line sends them if that reporter disappears. An event that the
/// receiver must not skip gets a <em>unique</em> id.</para>
/// <para>Nodes can list different presences for a while, so a node that has reported a key <em>follows</em> it: the node keeps reporting
/// the key until its last change is <em>stable</em>, that is, seen by every reporter. The last report of every node is then true, whichever
/// of them is the latest. If the affected keys are unknown, one node sends a <em>reset</em>, which voids earlier reports, and then a join
/// for every presence.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ReportingCore : IReporterChanges
{
    // Smaller jumps of the clock are within the usual difference between the times at which two nodes see a change.
    private const long HarmlessJumpMilliseconds = 50;

    private readonly ReportingOptions _options;
    private readonly NodeDirectory _directory;
    private readonly Stability _stability;
    private readonly MemberHistory _members;
    private readonly ReporterTable _reporters;
    private readonly StandbyLog _standby;
    private readonly FollowedKeys _keys;
    private readonly EventDispatch _dispatch;
    private readonly Takeover _takeover;
    private readonly UnstableReports _unstable;
    private readonly HandoverCheck _handover;
    private readonly RecoveryWindows _recovery;
    private readonly ReportingClock _clock = new();
    private readonly ResetPlan _reset = new();
    private readonly ReturningPresences _returning = new();
    private readonly SortedDictionary<string, TopicView> _topics = new(StringComparer.Ordinal);
    private long _startedAt;
    private MonotonicTime? _evictedAt;
    private ReporterStatus? _status;
    private bool _hasTicked;
    private bool _hasMetReporter;
    private bool _isViewFrozen;

    public ReportingCore(ReportingOptions options, NodeDirectory directory)
    {
        (_options, _directory) = (options, directory);
        _stability = new Stability(options);
        _members = new MemberHistory(directory);
        _reporters = new ReporterTable(options, directory, _clock, _members, _stability, this);
        _standby = new StandbyLog(options);
        _unstable = new UnstableReports(_clock);
        _dispatch = new EventDispatch(options, directory.Self.Incarnation.ProcessId, _unstable);
        _keys = new FollowedKeys(options.BytesMax, _clock, _dispatch, _topics, OnKeyEvicted);
        _handover = new HandoverCheck(_keys, _standby, _topics);
        _recovery = new RecoveryWindows(options, _clock, _stability, _keys);
        _takeover = new Takeover(options, _clock, _stability, _reporters, _standby, _dispatch, _keys);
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
                _reporters.Apply(diff, Now);
                ObserveReporters();
                break;
            case ReportingInput.Tick:
                Tick(effects);
                break;
            case ReportingInput.PortClosed(var address):
                _reporters.PortClosed(address, Now);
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
                _isViewFrozen = true;
                break;
        }

        if ((Now >= _handover.Deadline || _reporters.IsStopping) && !_handover.TryCorrect())
            PlanReset(ResetCause.ReporterLost);
        if (!_isViewFrozen)
            _keys.Correct();
        if (_reset.InFlight is null)
            _dispatch.Send(Now, _isViewFrozen ? null : _keys.StateOf, effects);
        if (input is ReportingInput.TopicChanged || _keys.LastChangedAt == Now)
            _stability.KeepAdvancing(Now);
        if (input is not ReportingInput.TopicChanged || _reporters.IsStopping)
            Register(effects);
    }

    void IReporterChanges.Appeared(Reporter reporter, ReporterState? previous)
    {
        _hasMetReporter = true;
        _keys.Dispute(reporter.StartedAt);
        if (previous is null)
            _keys.PlanCorrectionOfForgotten(reporter.StartedAt);
        var partitionedSince = reporter.SuspectedSince + -_options.SettleTime;

        // The start time of a new reporter with a slow clock looks older than it is.
        var isNew =
            reporter.Status is { Clock: not null, BehindSeconds: null }
            && _members.HasConnectedSince(reporter.Node, Now + -_options.ReplicationLagMax);
        if (previous is not null || (!isNew && _clock.Age(reporter.StartedAt) > _options.SettleTime))
            _recovery.BeginRepair();

        // A reset makes the receiver drop the users on both sides of a partition, but the joins that follow it restore only the users on
        // the sender's side.
        var missedReset = previous is null ? reporter.StartedAt < _reset.Latest : _clock.Age(_reset.Latest) < Now - reporter.SuspectedSince;
        if (missedReset || previous is ReporterState.WrittenOff or ReporterState.Ended)
            PlanReset(ResetCause.ClustersMerged);
        else if (_evictedAt >= partitionedSince)
            PlanReset(ResetCause.TooManyKeys);

        // The joins after a reset just before the partition lack only the keys that had not replicated yet. Those arrive now, so it is
        // enough to report all key changes for a while.
        if (_clock.Age(_reset.Latest) < Now - partitionedSince)
            FollowAllKeys(_options.StabilityWait);
    }

    bool IReporterChanges.TakeOver(Reporter reporter, MonotonicTime undeliveredSince, bool isHandedOver)
    {
        _handover.Begin(reporter, deadline: Now + _options.ReplicationLagMax, _reporters.HasOlderReporter);
        return _takeover.TakeOver(reporter, undeliveredSince, isHandedOver);
    }

    void IReporterChanges.ClockObserved(Reporter reporter, long jump)
    {
        if (jump > HarmlessJumpMilliseconds)
            _keys.PlanCorrectionOfAll();

        // The clock has jumped forward, so the time of an earlier reset was too early to void all reports, and it must be repeated. That
        // does not apply if this node is new, has planned no reset, and only adopts the clock of the older reporters.
        if (jump > ReportingClock.ToleranceMilliseconds && (reporter.JoinedAt is not null || _reset.WasEverPlanned))
            PlanReset(ResetCause.ClockSkew);
    }

    // If this node's clock is slightly ahead, one of its joins can reach the receiver before the reset, and still be later than the joins
    // that follow the reset. The receiver then closes that key's older session, and skips the join that should reopen it.
    void IReporterChanges.ResetEnded(long plannedAt) =>
        _keys.PlanCorrectionOfJoins(plannedAt + (long)ReportingOptions.ResetDelay.TotalMilliseconds - ReportingClock.ToleranceMilliseconds);

    void IReporterChanges.NeedsReset(ResetCause cause) => PlanReset(cause);

    private void Start(ReportingInput.Started started, List<ReportingEffect> effects)
    {
        _reporters.Start(started.Registry, Now);
        _startedAt = UnixNow;
        ObserveReporters();
        var isFirst = !_reporters.Listed.Any();
        foreach (var topic in started.Topics)
        {
            _topics[topic.Topic] = topic;
            var backlog = _dispatch.BacklogOf(topic.Topic);
            if (isFirst)
            {
                backlog.AddJoinsOfAll(topic, UnixNow, Now);
            }
            else if (_reporters.OwnerOf(topic.Topic) is null)
            {
                // A presence has its time in whole seconds, so the other reporters leave all joins of this second to this node.
                foreach (var joined in KeyEvent.Joins(topic, presence => presence.SinceUnixSeconds >= _startedAt / 1000, UnixNow))
                {
                    backlog.Add(joined, Now);
                    if (joined.ChangesKey)
                        _keys.Report(joined, usesUniqueId: false, mayOthersReport: true);
                }
            }
        }

        if (_options.Restarts > 0)
            PlanReset(ResetCause.BacklogLost);
        if (!isFirst)
            return;

        // A reporter that has ended may already have used the shared ids of these presences' leaves.
        if (started.Topics.SelectMany(topic => topic).Any(presence => presence.Node.Address != _directory.Self.Address))
            FollowAllKeys(_options.StabilityWait);

        var before = UnixNow - 1;
        _reset.Plan(ResetCause.FirstReporter, Now, before);
        effects.Add(_reset.TakeDue(Now, before)!);
    }

    private void Stop()
    {
        _reporters.IsStopping = true;
        _stability.RequestAcknowledgement();
        _reporters.Review(Now, probes: null);
        if (_isViewFrozen)
            return;

        foreach (var left in _reporters.LeavesThatOnlyThisNodeKnows(_topics.Values, UnixNow))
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

        var owner = _reporters.OwnerOf(diff.Topic);
        var events = KeyEvent.Of(diff, UnixNow);
        Array.ForEach(events, _handover.Observe);
        var reports = events.Select(seen => Assign(seen, diff.Before, owner)).OfType<KeyEvent>().ToList();
        var backlog = _dispatch.BacklogOf(diff.Topic);
        if (backlog.IsCoalescing(diff.Topic) || !_dispatch.Accepts(reports))
        {
            // The diff is merged with the topic's later diffs. Every key that differs in the end is reported under a unique id.
            backlog.Coalesce(diff, UnixNow, Now);
            Array.ForEach(events, _unstable.Add);
            foreach (var seen in events.Where(seen => seen.ChangesKey))
                _keys.Report(seen, usesUniqueId: true, mayOthersReport: true);
            if (reports.Count > 0)
                effects.Add(new ReportingEffect.Coalesced(reports.Count));
            return;
        }

        reports.ForEach(report => backlog.Add(report, Now));
    }

    /// <param name="owner">The reporter of the topic; null for this node.</param>
    /// <returns>The event with its id if this node reports it; null otherwise.</returns>
    private KeyEvent? Assign(KeyEvent seen, TopicView before, Reporter? owner)
    {
        var followsAll = _recovery.FollowsAllKeys;
        var isFollowed = seen.ChangesKey && (followsAll || _keys.Contains(seen.Presence));
        var usesUniqueId =
            _returning.MayRepeat(seen)
            || _recovery.MayViewsDiffer
            || MayHaveBeenReset(seen)
            || _members.IsAtUnannouncedStop(seen)
            || (isFollowed && (followsAll || _keys.IsDisputed(seen.Presence)));
        var report = usesUniqueId ? _dispatch.WithUniqueId(seen) : seen;
        if (!seen.ChangesKey && seen.MayChangeKey)
        {
            var mayOthersReport =
                _reporters.ReporterOf(seen with { ChangesKey = true }, owner, Now) is null
                && _reporters.MayOthersReport(seen, before, owner);
            _keys.RecordPossibleKeyChange(seen, mayOthersReport);

            // The topic's new reporter may have had this presence in its list when it started. It then reports no first join for the key,
            // so this node must resend the key's state.
            if (mayOthersReport && owner is not null && !seen.IsLeave)
                _keys.PlanCorrection(seen);
        }

        if ((_reporters.SuccessorFor(seen) ?? (isFollowed ? null : _reporters.ReporterOf(seen, owner, Now))) is { } reporter)
        {
            _standby.Add(reporter, report, Now, Now);
            return null;
        }

        if (!seen.ChangesKey)
            return report;

        // A large cluster can take long to catch up. It has not settled while presences are still returning.
        if (_recovery.IsRepairing && ReturningPresences.IsLateJoin(seen) && _keys.WasInferredGone(seen.Presence))
            _recovery.BeginRepair();

        _keys.Report(report, usesUniqueId, _reporters.MayOthersReport(seen, before, owner));
        return report;
    }

    /// <summary>Whether another node may have reported this join before a reset, which made the receiver discard it.</summary>
    private bool MayHaveBeenReset(KeyEvent seen) =>
        seen.Change.Kind == PresenceEventKind.Joined
        && seen.Presence.Node != _directory.Self
        && seen.Presence.SinceUnixSeconds * 1000 < _reset.Latest;

    private void OnKeyEvicted(string topic, bool neededCorrection, bool wasDisputed)
    {
        _evictedAt = Now;
        var mayBeOmitted = !_recovery.FollowsAllKeys && _reporters.IsOwnerCoalescing(topic);
        if (
            neededCorrection
            || mayBeOmitted
            || (wasDisputed && _reporters.IsHandingOver)
            || (_recovery.IsRepairing && !_reporters.IsAnyMissing)
        )
            PlanReset(ResetCause.TooManyKeys);
    }

    private void Tick(List<ReportingEffect> effects)
    {
        _hasTicked = true;
        if (!_stability.IsIdle)
            _clock.Decay();
        _reporters.Review(Now, effects);
        ObserveReporters();
        if (_recovery.FollowsAllKeys && _reporters.IsAnyCoalescing)
            _recovery.FollowAllKeys(_options.StabilityWait);
        _standby.Expire(_stability, Now);
        if (!_recovery.MayViewsDiffer)
            _keys.ForgetStable(_stability, _members, _reporters);

        // The joins that follow must be later than the reset, also in milliseconds.
        if (_reset.TakeDue(Now, UnixNow - 1) is { } reset)
            effects.Add(reset);
    }

    private void ObserveReporters()
    {
        if (_reporters.IsAnyMissing)
            _recovery.BeginRepair();
        foreach (var reporter in _reporters.Listed)
        {
            _reset.Observe(reporter, _directory.Self);

            // That reporter may have considered this node down and reported its topics, without this node noticing.
            if (reporter.Status.IsRepairing)
                _recovery.AssumeViewsDiffer(_options.ReplicationLagMax);
        }
    }

    private void FollowAllKeys(TimeSpan duration)
    {
        _recovery.FollowAllKeys(duration);
        _reporters.ReportedAllKeysAt = Now;
    }

    private void PlanReset(ResetCause cause) => _reset.Plan(cause, Now + ReportingOptions.ResetDelay, UnixNow);

    private void CompleteBatch(int shard, bool isDelivered, List<ReportingEffect> effects)
    {
        // A join that is delivered after a reset puts its key online again at the receiver. The matching leave may never be sent, because
        // the reset took its place.
        var reopened = _dispatch
            .InFlightOf(shard)
            .Where(sent => sent.At < _reset.Latest && sent is { ChangesKey: true, IsLeave: false } && !_keys.IsListed(sent.Presence));
        foreach (var came in reopened.Where(came => !_keys.WasReportedWithUniqueId(came.Presence)))
            _keys.PlanCorrection(came);
        if (!_dispatch.Complete(shard, isDelivered, Now, effects))
            PlanReset(ResetCause.TooManyKeys);
    }

    private void CompleteReset(bool isDelivered)
    {
        var reset = _reset.InFlight ?? throw new InvariantViolationException("No reset is in flight.");
        _reset.Complete(Now);

        // The first reporter queued all joins when it started. That suffices unless another reporter's events overtook the reset.
        var isFirst = reset is { Cause: ResetCause.FirstReporter, IsRetry: false };
        if (isDelivered && isFirst && (!_hasMetReporter || _topics.Count == 0))
            return;
        if (!isDelivered || _isViewFrozen)
        {
            _reset.Plan(reset.Cause, Now + ReportingOptions.RetryInterval, UnixNow, isRetry: true);
            return;
        }

        foreach (var topic in _topics.Values)
            _dispatch.BacklogOf(topic.Topic).AddJoinsOfAll(topic, UnixNow, Now);

        // This node has now reported every key, so it follows every key.
        FollowAllKeys(isFirst ? TimeSpan.Zero : _options.StabilityWait);
    }

    /// <summary>Publishes this node's status to the other reporters, if the status has changed.</summary>
    private void Register(List<ReportingEffect> effects)
    {
        var oldest = _dispatch.OldestSince;
        _reset.ClearIfDelivered(oldest);

        // Rounded up to a power of two, so that the status rarely changes. A stopping node has no later chance to announce a backlog.
        var age = (ulong)(Now - oldest ?? TimeSpan.Zero).TotalSeconds;
        var behind = age < (_reporters.IsStopping ? 1UL : 5UL) ? 0 : (long)BitOperations.RoundUpToPowerOf2(2 * age);

        // Nodes of release 0.2.0 keep reporting this node's topics until this node publishes BehindSeconds. Delay that field, so that they
        // still report the leaves that only they see.
        var isNew = !_hasTicked || (Now < default(MonotonicTime) + _options.SettleTime && _reporters.HasLegacyReporter);
        var hasCorrections = _status is { IsRepairing: true } && oldest <= _recovery.RepairEndsAt;
        var status = new ReporterStatus(
            isNew && behind == 0 && !_reporters.IsStopping ? null : behind,
            _startedAt,
            _reset.PendingSince,
            _recovery.IsRepairing || hasCorrections || _keys.HasCorrections || _dispatch.HasDroppedKeys
        )
        {
            IsStopping = _reporters.IsStopping,
            IsCoalescing = _dispatch.IsCoalescing,
            Unstable = _reporters.IsStopping ? _unstable.Encode(_stability, _members, _reporters) : null,
            Round = _stability.Round,
            View = _stability.View,
        };
        if (status != _status)
            effects.Add(new ReportingEffect.Register(((_status = status) with { Clock = UnixNow }).ToMeta()));
    }
}
