using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Tracks the other reporters, assigns each event to one reporter, and decides what it means when a reporter disappears.
/// </summary>
/// <remarks>
/// A reporter is a node that sends events to a shared webhook or handler. It announces itself with a presence, its registration. The owner
/// of a topic is the reporter that rendezvous hashing ranks first for that topic. The other reporters keep copies of the owner's events, to
/// send them if it disappears.
/// </remarks>
internal sealed class ReporterTable(
    ReportingOptions options,
    NodeDirectory directory,
    ReportingClock clock,
    MemberHistory members,
    Stability stability,
    IReporterChanges changes
)
{
    private readonly SortedDictionary<ulong, Reporter> _byProcess = [];
    private readonly List<(Reporter Reporter, MonotonicTime At)> _vanished = [];
    private MonotonicTime _startedAt;
    private long _startedAtUnix;
    private bool _hasAgreedWithOlder;

    public IEnumerable<Reporter> Listed => _byProcess.Values.Where(reporter => reporter.State == ReporterState.Listed);

    public bool IsAnyMissing => _byProcess.Values.Any(reporter => reporter.State == ReporterState.Missing);

    /// <summary>Whether this node still reports changes in the topics of a new reporter.</summary>
    public bool IsHandingOver => Listed.Any(reporter => reporter.CaughtUpSince is null);

    public bool IsAnyCoalescing => Listed.Any(reporter => reporter.Status.IsCoalescing);

    /// <summary>Whether a reporter runs release 0.2.0.</summary>
    public bool HasLegacyReporter => Listed.Any(reporter => reporter.Status.StartedAt is null);

    /// <summary>Whether a reporter of release 0.4.0 or later started before this one, and is not stopping.</summary>
    public bool HasOlderReporter => Listed.Any(reporter => reporter is { JoinedAt: null, Status: { Clock: not null, IsStopping: false } });

    /// <summary>Whether this node is about to leave.</summary>
    public bool IsStopping { get; set; }

    /// <summary>When this node last reported every key that it lists.</summary>
    public MonotonicTime ReportedAllKeysAt { get; set; }

    public void Start(TopicView registry, MonotonicTime now)
    {
        RefreshMembers(now);
        foreach (var (presence, status) in RegistrationsIn(registry))
        {
            clock.Observe(status.Clock);

            // These reporters see every change that this node sees from now on.
            var reporter = Add(presence, status, joinedAt: null);
            Update(reporter, presence, status, activeSince: now + -options.SettleTime, now);
            reporter.CaughtUpSince = reporter.ActiveSince;
        }

        (_startedAt, _startedAtUnix) = (now, clock.UnixNow);
        Synchronize(now);
    }

    public void Apply(TopicDiff diff, MonotonicTime now)
    {
        RefreshMembers(now);
        var registrations = RegistrationsIn(diff.After).ToList();
        foreach (var (presence, status) in registrations)
        {
            var known = _byProcess.GetValueOrDefault(ProcessOf(presence.Node)) is { Registration: not null } registered ? registered : null;
            var previous = known?.State;
            var reporter = known ?? Add(presence, status, joinedAt: now);
            Update(reporter, presence, status, activeSince: now, now);
            changes.ClockObserved(reporter, clock.Observe(status.Clock));
            if (previous == ReporterState.Listed)
                continue;

            changes.Appeared(reporter, previous);
            (reporter.State, reporter.SuspectedSince, reporter.HasExited) = (ReporterState.Listed, null, false);
        }

        var listed = new SortedSet<ulong>(registrations.Select(registration => ProcessOf(registration.Presence.Node)));
        var gone = Listed.Where(reporter => !listed.Contains(ProcessOf(reporter.Node))).ToList();
        gone.ForEach(reporter => (reporter.State, reporter.ActiveSince, reporter.CaughtUpSince) = (ReporterState.Missing, null, null));
        foreach (var reporter in gone)
        {
            var isGraceful = diff.Leaves.Any(leave =>
                IsRegistration(leave.Presence)
                && ProcessOf(leave.Presence.Node) == ProcessOf(reporter.Node)
                && leave.Reason is not (LeaveReason.NodeDown or LeaveReason.Unobserved)
            );
            OnUnregistered(reporter, isGraceful, now);
        }

        if (gone.Count > 0)
            Review(now, probes: null);
        else
            Synchronize(now);
    }

    public void PortClosed(string address, MonotonicTime now)
    {
        foreach (
            var reporter in _byProcess.Values.Where(reporter => reporter.Node.Address == address && reporter.SuspectedSince is not null)
        )
        {
            reporter.HasExited = true;
        }

        Review(now, probes: null);
    }

    /// <summary>Compares the reporters with the membership.</summary>
    /// <param name="probes">Receives a probe for each reporter that may have crashed; null to send none.</param>
    public void Review(MonotonicTime now, List<ReportingEffect>? probes)
    {
        RefreshMembers(now);
        members.Expire(now);
        var states = new LookupTable<ulong, MemberState>();
        foreach (var (record, state) in directory.Nodes)
            states[ProcessOf(record.Node)] = state;
        foreach (var reporter in _byProcess.Values.ToList())
        {
            var isMember = states.TryGet(ProcessOf(reporter.Node), out var state);
            var isUp = isMember && state == MemberState.Up;
            if (isUp && reporter.State == ReporterState.Listed)
            {
                (reporter.SuspectedSince, reporter.HasExited) = (null, false);
                continue;
            }

            if (isUp && reporter.Registration is null)
            {
                _byProcess.Remove(ProcessOf(reporter.Node));
                continue;
            }

            reporter.SuspectedSince ??= now;
            reporter.HasExited |= !isMember;
            if (!isUp && !reporter.HasExited)
                probes?.Add(new ReportingEffect.Probe(reporter.Node.Address));
            ResolveMissing(reporter, now);
            if (!isMember && reporter.State == ReporterState.Ended)
                _byProcess.Remove(ProcessOf(reporter.Node));
        }

        Synchronize(now);
    }

    /// <summary>Returns the reporter of a topic; null for this node.</summary>
    public Reporter? OwnerOf(string topic) => Choose(topic, _ => true);

    /// <summary>Whether another reporter owns the topic and may omit a change that reverses a report of this node.</summary>
    public bool IsOwnerCoalescing(string topic) => IsAnyCoalescing && OwnerOf(topic) is { Status.IsCoalescing: true };

    /// <summary>Returns the reporter of an event in a topic of this owner; null for this node.</summary>
    public Reporter? ReporterOf(KeyEvent seen, Reporter? owner, MonotonicTime now) =>
        owner is null || IsSureToSee(owner, seen, now) ? owner : FirstReporterSureToSee(seen, now);

    /// <summary>Returns the highest-ranked reporter that is sure to see the event; null for this node.</summary>
    public Reporter? FirstReporterSureToSee(KeyEvent seen, MonotonicTime seenAt) =>
        Choose(seen.Presence.Topic, reporter => IsSureToSee(reporter, seen, seenAt));

    /// <summary>
    /// A new reporter does not report changes that it had received before it started, and this node may see such a change later. So until
    /// this node has caught up, both report the changes of presences that are older than the new reporter, under the same ids.
    /// </summary>
    private bool IsSureToSee(Reporter reporter, KeyEvent seen, MonotonicTime seenAt)
    {
        var isNewPresence = seen.Presence.SinceUnixSeconds >= reporter.StartedAt / 1000;
        var since =
            isNewPresence ? reporter.ActiveSince
            : seen.ChangesKey ? reporter.CaughtUpSince
            : reporter.ActiveSince + ReportingOptions.TickInterval;
        return since <= seenAt && Lists(reporter, seen.Presence) && SeesEndOfNode(reporter, seen);
    }

    /// <summary>
    /// Whether the reporter can be relied on for a leave that the end of a node causes. Each node derives those leaves by itself. The
    /// reporter may never have met the departed member, or may have sent the leaves before this node last reported every key. Both are
    /// ruled out only if all reporters have listed that member since the reporter joined and since that full report.
    /// </summary>
    private bool SeesEndOfNode(Reporter reporter, KeyEvent seen) =>
        seen.Change.LeaveReason is not (LeaveReason.NodeDown or LeaveReason.NodeLeft)
        || members.WasAgreedSince(seen.Presence.Node, reporter.JoinedAt > ReportedAllKeysAt ? reporter.JoinedAt.Value : ReportedAllKeysAt);

    /// <summary>Whether another node may report the event too, given that this node does.</summary>
    /// <param name="before">The topic before the event.</param>
    public bool MayOthersReport(KeyEvent seen, TopicView before, Reporter? owner)
    {
        if (owner is not null || !stability.IsAgreed)
            return true;

        // A reporter that has just vanished may have seen the event before this node did.
        if (
            _vanished.Exists(vanished =>
                vanished.Reporter.MayHaveSeen(seen)
                && ActingNode.Choose([vanished.Reporter.Node, directory.Self], seen.Presence.Topic) == vanished.Reporter.Node
            )
        )
        {
            return true;
        }

        // The older reporters still report the presences that are older than this node.
        return !stability.IsStableThrough(_startedAt + options.ReplicationLagMax)
            && Listed.Any()
            && before.GetByKey(seen.Presence.Key).Append(seen.Presence).Any(presence => presence.SinceUnixSeconds < _startedAtUnix / 1000);
    }

    /// <summary>
    /// The last changes on a stopping node may never reach the other reporters, which then could not report the matching leaves. So a
    /// stopping node reports no changes of its own presences, and no replacements, which those may have caused. After it has stopped, the
    /// others report the changes that did reach them.
    /// </summary>
    /// <returns>A reporter that stays; null if this node must decide as usual.</returns>
    public Reporter? SuccessorFor(KeyEvent seen) =>
        IsStopping
        && (ProcessOf(seen.Presence.Node) == ProcessOf(directory.Self) || seen.Change.LeaveReason == LeaveReason.Replaced)
        && !HasLegacyReporter
            ? Listed.FirstOrDefault(reporter => !reporter.Status.IsStopping)
            : null;

    /// <summary>
    /// Returns a leave for each key that only this node lists. Its presences belong to ended nodes and wait for their leave grace, and all
    /// other reporters joined too late to learn of them.
    /// </summary>
    public IEnumerable<KeyEvent> LeavesThatOnlyThisNodeKnows(IEnumerable<TopicView> topics, long at)
    {
        var oldest = Listed.OrderBy(reporter => reporter.JoinedAt).FirstOrDefault();
        if (oldest?.JoinedAt is not { } joinedAt || !members.HasAnyEndedBefore(joinedAt))
            return [];

        return from topic in topics
            from key in topic.Keys
            let presences = topic.GetByKey(key)
            where !presences.Any(presence => Lists(oldest, presence))
            from left in presences.Select(
                (presence, n) => new KeyEvent(PresenceEvent.Left(presence, LeaveReason.NodeLeft), ChangesKey: n == presences.Count - 1, at)
            )
            select left;
    }

    private bool Lists(Reporter reporter, Presence presence) => !members.HasEndedBefore(presence.Node, reporter.JoinedAt);

    /// <summary>A new member that fails before its registration has arrived counts as a missing reporter.</summary>
    private void RefreshMembers(MonotonicTime now)
    {
        foreach (var node in members.Update(now))
        {
            var unknown = new ReporterStatus(BehindSeconds: null, StartedAt: null, ResetBefore: null, IsRepairing: false);
            _byProcess.TryAdd(ProcessOf(node), new Reporter(node, startedAt: 0, unknown) { State = ReporterState.Missing });
        }
    }

    /// <summary>Checks whether all reporters know the same reporters and members, by comparing checksums (views) of both sets.</summary>
    private void Synchronize(MonotonicTime now)
    {
        var listed = Listed.ToList();
        var self = ProcessOf(directory.Self);
        var others = listed.Aggregate(0UL, (sum, reporter) => sum ^ ProcessOf(reporter.Node));
        var view = StableHash.Of(others ^ self, members.Checksum ^ self);
        stability.Advance(view, listed.ConvertAll(reporter => reporter.Status), now);

        // An older reporter may not have this node's registration yet, or not even have this node as a member. It has then not adjusted to
        // this node's clock either, so it counts as agreeing only if its clock does not lag by more than the tolerance.
        ulong?[] withoutSelf = [null, StableHash.Of(others, members.Checksum ^ self), StableHash.Of(others, members.Checksum)];
        _hasAgreedWithOlder |= listed.Exists(reporter =>
            reporter is { JoinedAt: null, Status: var status }
            && (
                status.View == view
                || (withoutSelf.Contains(status.View) && !(clock.UnixNow - status.Clock > ReportingClock.ToleranceMilliseconds))
            )
        );
        listed.ForEach(reporter => members.Registered(reporter.Node, reporter.Status, now));
        if (stability.IsAgreed)
            members.Agreed(now);
        _vanished.RemoveAll(vanished => stability.IsStableThrough(vanished.At));
        foreach (var reporter in listed.Where(reporter => reporter.ActiveSince <= stability.Time))
            reporter.CaughtUpSince ??= now;
    }

    private Reporter? Choose(string topic, Func<Reporter, bool> isCandidate)
    {
        var self = directory.Self;
        var others = _byProcess.Values.Where(other =>
            other.ActiveSince is not null && other.Node.Address != self.Address && isCandidate(other)
        );
        var chosen = ActingNode.Choose(others.Select(other => other.Node).Append(self), topic)!;
        return _byProcess.GetValueOrDefault(ProcessOf(chosen));
    }

    private void OnUnregistered(Reporter reporter, bool isGraceful, MonotonicTime now)
    {
        var suspectedSince = reporter.SuspectedSince ??= now;
        var isHandedOver = isGraceful && reporter.Status is { IsStopping: true, BehindSeconds: 0 };
        var hasAllCopies = changes.TakeOver(reporter, reporter.BacklogSince ?? suspectedSince + -options.ReplicationLagMax, isHandedOver);
        _vanished.Add((reporter, now));
        if (!isGraceful)
            return;

        // The older reporters may have known a failed node that this one has never met, and whose users no node has reported as gone. This
        // node cannot report those leaves, so the receiver needs a reset.
        var isLastOlder = reporter.JoinedAt is null && !Listed.Any(other => other.JoinedAt is null);
        var hasUncopiedEvents = (isLastOlder && !_hasAgreedWithOlder) || !hasAllCopies || reporter.BacklogSince < _startedAt;
        if (hasUncopiedEvents || reporter.Status.IsRepairing || reporter.Status.ResetBefore is not null)
            changes.NeedsReset(ResetCause.BacklogLost);

        // Since release 0.4.0, a reporter waits for its stop notice to arrive. If that was lost, so were its last changes.
        if (reporter.Status is { Clock: not null, IsStopping: false })
            changes.NeedsReset(ResetCause.ReporterLost);
        _byProcess.Remove(ProcessOf(reporter.Node));
    }

    private void ResolveMissing(Reporter reporter, MonotonicTime now)
    {
        if (reporter.State is ReporterState.Listed or ReporterState.Ended)
            return;

        if (reporter.HasExited)
        {
            // It may have reported a change just before the crash, without replicating it.
            reporter.State = ReporterState.Ended;
            changes.NeedsReset(ResetCause.ReporterLost);
        }
        else if (reporter.State == ReporterState.Missing && now - reporter.SuspectedSince > options.WriteOffAfter)
        {
            reporter.State = ReporterState.WrittenOff;
            changes.NeedsReset(ResetCause.ReporterLost);
        }
    }

    private Reporter Add(Presence registration, ReporterStatus status, MonotonicTime? joinedAt) =>
        _byProcess[ProcessOf(registration.Node)] = new Reporter(
            registration.Node,
            status.StartedAt ?? (registration.SinceUnixSeconds + 1) * 1000,
            status
        )
        {
            JoinedAt = joinedAt,
        };

    private void Update(Reporter reporter, Presence presence, ReporterStatus status, MonotonicTime activeSince, MonotonicTime now)
    {
        if (status.BehindSeconds is not { } behind || behind <= 0)
        {
            reporter.BacklogSince = null;
        }
        else if (reporter.BacklogSince is null || behind < reporter.Status.BehindSeconds)
        {
            reporter.BacklogSince = now + TimeSpan.FromSeconds(-behind);
        }

        if (reporter.Status.ResetBefore is { } plannedAt && status.ResetBefore is null)
            changes.ResetEnded(plannedAt);

        (reporter.Registration, reporter.Status) = (presence, status);
        if (status.IsStopping)
            reporter.Stopping ??= (now, stability.Time);

        // A node of release 0.2.0 is assigned topics only once it has announced the age of its backlog.
        if (status.StartedAt is not null || status.BehindSeconds is not null)
            reporter.ActiveSince ??= activeSince;
    }

    private IEnumerable<(Presence Presence, ReporterStatus Status)> RegistrationsIn(TopicView registry) =>
        from presence in registry.GetByKey(options.Name)
        where IsRegistration(presence) && ProcessOf(presence.Node) != ProcessOf(directory.Self)
        let known = _byProcess.GetValueOrDefault(ProcessOf(presence.Node))
        let status = known?.Registration == presence ? known.Status : ReporterStatus.Read(presence.Meta)
        where status is not null
        select (presence, status!);

    private bool IsRegistration(Presence presence) => presence.Key == options.Name && presence.IsOwnedBy(options.Owner);

    // A running process may take a higher incarnation, and is still the same reporter.
    private static ulong ProcessOf(NodeId node) => node.Incarnation.ProcessId;
}

/// <summary>Receives the decisions of a <see cref="ReporterTable"/>.</summary>
internal interface IReporterChanges
{
    /// <param name="previous">Null if the reporter was unknown.</param>
    void Appeared(Reporter reporter, ReporterState? previous);

    /// <summary>The reporter has disappeared, so its events go to the next-ranked reporter of each topic.</summary>
    /// <param name="isHandedOver">Whether it has stopped gracefully, and has announced that it has no backlog.</param>
    /// <returns>False if copies of events since that time were discarded for lack of memory.</returns>
    bool TakeOver(Reporter reporter, MonotonicTime undeliveredSince, bool isHandedOver);

    /// <param name="jump">By how many milliseconds the reporter's registration has set this node's clock forward.</param>
    void ClockObserved(Reporter reporter, long jump);

    /// <summary>Another reporter has completed or canceled the reset that it planned at this time, in Unix milliseconds.</summary>
    void ResetEnded(long plannedAt);

    /// <summary>Events may be lost, so the receiver must discard its state and get a join for every presence.</summary>
    void NeedsReset(ResetCause cause);
}
