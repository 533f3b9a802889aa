using PresenceTracker.Protocol.Membership;
using static PresenceTracker.Protocol.Reporting.ReporterTable;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Notices when another reporter appears or disappears, and repairs the effect on the receiver. A reporter is a node that sends presence
/// events to the receiver, a shared webhook or handler. It registers with a presence in the registry topic, whose meta is its status.
/// </summary>
/// <remarks>
/// <para>A reporter is <c>Listed</c> while this node sees its registration. When that disappears, this node resends the events that the
/// reporter may not have delivered. After a graceful stop, the reporter is then forgotten. Otherwise it is <c>Missing</c>, and becomes
/// <c>Ended</c> if its process has exited, <c>WrittenOff</c> if it stays away too long, or <c>Listed</c> again if it returns.</para>
/// <para>Each topic is assigned to one reporter, its owner. The others keep copies of its events, to resend them. A reporter that falls
/// behind <em>coalesces</em>: it sends only net changes. While reporters come and go, their <em>views</em> (the reporters and members that
/// they know) differ, so a key (user) may be reported by none, or by two (it is <em>disputed</em>), and the receiver may have it wrong.
/// This node therefore <em>follows</em> the keys that it has reported: it keeps them in <c>keys</c> and reports their changes in any
/// topic, until all reporters have seen them (they are <em>stable</em>). <c>recovery</c> times the periods of extra caution.</para>
/// <para>There are two repairs. A <em>correction</em> resends the current state of one key. If the affected keys are unknown, a
/// <em>reset</em> makes the receiver discard its state, and a join for every presence follows. The receiver orders all of these by their
/// timestamps, so <c>clock</c> keeps pace with the fastest clock among the reporters.</para>
/// </remarks>
internal sealed class ReporterMonitor(
    ReportingOptions options,
    NodeDirectory directory,
    ReportingClock clock,
    MemberHistory members,
    Stability stability,
    ReporterTable reporters,
    FollowedKeys keys,
    RecoveryWindows recovery,
    ResetPlan reset,
    HandoverCheck handover,
    EventRouter router
)
{
    // Smaller jumps of the clock are within the usual difference between the times at which two nodes see a change.
    private const long HarmlessJumpMilliseconds = 50;

    private readonly ViewComparison _views = new(clock, members, stability, reporters);

    /// <summary>Whether any reporter has appeared or returned since this node started.</summary>
    public bool HasMetReporter { get; private set; }

    private MonotonicTime Now => clock.Now;

    /// <summary>Adds the reporters that started before this node. These "older" reporters get no <c>JoinedAt</c>.</summary>
    public void Start(TopicView registry)
    {
        AddFailedMembers();
        foreach (var (presence, status) in RegistrationsIn(registry))
        {
            clock.Observe(status.Clock);

            // They see every change that this node sees from now on, so they count as active (given topics) and caught up at once.
            var reporter = reporters.Add(presence, status, joinedAt: null);
            reporter.Update(presence, status, activeSince: Now + -options.SettleTime, Now, stability.Time);
            reporter.CaughtUpSince = reporter.ActiveSince;
        }

        reporters.MarkStarted();
        _views.Compare();
        ReadStatuses();
    }

    public void OnRegistryChanged(TopicDiff diff)
    {
        AddFailedMembers();
        var registrations = RegistrationsIn(diff.After).ToList();
        foreach (var (presence, status) in registrations)
            OnRegistered(presence, status);

        var listed = new SortedSet<ulong>(registrations.Select(registration => ProcessOf(registration.Presence.Node)));
        var gone = reporters.Listed.Where(reporter => !listed.Contains(ProcessOf(reporter.Node))).ToList();
        gone.ForEach(reporter => (reporter.State, reporter.ActiveSince, reporter.CaughtUpSince) = (ReporterState.Missing, null, null));
        gone.ForEach(reporter => OnUnregistered(reporter, HasStoppedGracefully(reporter, diff)));
        if (gone.Count > 0)
            CheckMembership(probes: null);
        else
            _views.Compare();
        ReadStatuses();
    }

    public void OnPortClosed(string address)
    {
        foreach (var reporter in reporters.All.Where(reporter => reporter.Node.Address == address && reporter.SuspectedSince is not null))
            reporter.HasExited = true;
        CheckMembership(probes: null);
    }

    /// <summary>Compares the reporters with the cluster's members, to find those that have crashed.</summary>
    /// <param name="probes">Receives a request to test the port of each reporter that may have crashed; null to test none.</param>
    public void CheckMembership(List<ReportingEffect>? probes)
    {
        AddFailedMembers();
        members.Expire(Now);
        var states = new LookupTable<ulong, MemberState>();
        foreach (var (record, state) in directory.Nodes)
            states[ProcessOf(record.Node)] = state;
        foreach (var reporter in reporters.All.ToList())
        {
            var isMember = states.TryGet(ProcessOf(reporter.Node), out var state);
            var isUp = isMember && state == MemberState.Up;
            if (isUp && reporter.State == ReporterState.Listed)
                (reporter.SuspectedSince, reporter.HasExited) = (null, false);
            else if (isUp && reporter.Registration is null) // Added by AddFailedMembers, but alive and not a known reporter.
                reporters.Remove(reporter);
            else
                Suspect(reporter, isMember, isUp ? null : probes);
        }

        _views.Compare();
    }

    /// <summary>Looks for failed reporters, and forgets the reported keys whose changes all reporters have seen.</summary>
    public void Tick(List<ReportingEffect> effects)
    {
        // Shrink the lead over this machine's clock only while statuses are exchanged: they restore it if another clock is still ahead.
        if (!stability.IsIdle)
            clock.Decay();
        CheckMembership(probes: effects);
        ReadStatuses();

        // A coalescing reporter may omit the change that reverses a report of this node.
        if (recovery.FollowsAllKeys && reporters.IsAnyCoalescing)
            recovery.KeepFollowingAllKeys(options.StabilityWait);
        if (!recovery.MayViewsDiffer)
            keys.ForgetStable(stability, members, reporters);
    }

    /// <summary>Plans a reset if a followed key was forgotten for lack of memory while the receiver may have it wrong.</summary>
    public void OnKeyEvicted(string topic, bool neededCorrection, bool wasDisputed)
    {
        // While this node reports the changes of all keys, it reports this key's next change itself, even though it has forgotten the key.
        var mayOwnerOmitChange = !recovery.FollowsAllKeys && reporters.IsOwnerCoalescing(topic);

        // While this node hands topics over to a new reporter, both report them.
        var mayBeReportedTwice = wasDisputed && reporters.IsHandingOver;

        // While a reporter is still missing, the reset can wait until it returns or is written off.
        var isCatchingUp = recovery.IsRepairing && !reporters.IsAnyMissing;
        if (neededCorrection || mayOwnerOmitChange || mayBeReportedTwice || isCatchingUp)
            reset.Plan(ResetCause.TooManyKeys);
    }

    // A node that failed before its registration could arrive may have sent events, so it is added as a Missing reporter.
    private void AddFailedMembers() => members.Update(Now).ForEach(reporters.AddUnregistered);

    /// <summary>Reacts to the resets and repairs that the other reporters announce, and to a missing reporter.</summary>
    private void ReadStatuses()
    {
        if (reporters.IsAnyMissing)
            recovery.BeginRepair();
        foreach (var reporter in reporters.Listed)
        {
            reset.Observe(reporter, directory.Self);

            // That reporter may have considered this node down and reported its topics, without this node noticing.
            if (reporter.Status.IsRepairing)
                recovery.AssumeViewsDiffer(options.ReplicationLagMax);
        }
    }

    private void OnRegistered(Presence presence, ReporterStatus status)
    {
        var known = reporters.Find(presence.Node) is { Registration: not null } registered ? registered : null;
        var previous = known?.State;

        // Correct this node's joins around a reset that has ended. If this node's clock is slightly ahead, a join can reach the receiver
        // before the reset, yet be later than the joins that follow it. The receiver then closes the key's session and never reopens it.
        var resetAt = known?.Status.ResetBefore + (long)ReportingOptions.ResetDelay.TotalMilliseconds;
        if (resetAt is not null && status.ResetBefore is null)
            keys.PlanCorrectionOfJoins(since: resetAt.Value - ReportingClock.ToleranceMilliseconds);

        var reporter = known ?? reporters.Add(presence, status, joinedAt: Now);
        reporter.Update(presence, status, activeSince: Now, Now, stability.Time);
        FollowClockOf(reporter);
        if (previous == ReporterState.Listed)
            return;

        OnAppeared(reporter, previous);
        (reporter.State, reporter.SuspectedSince, reporter.HasExited) = (ReporterState.Listed, null, false);
    }

    private void FollowClockOf(Reporter reporter)
    {
        var jump = clock.Observe(reporter.Status.Clock);
        if (jump > HarmlessJumpMilliseconds)
            keys.PlanCorrectionOfAll();

        // The clock has jumped forward, so the time of an earlier reset was too early to void all reports, and it must be repeated. That
        // does not apply if this node is new, has planned no reset, and only adopts the clock of the older reporters.
        if (jump > ReportingClock.ToleranceMilliseconds && (reporter.JoinedAt is not null || reset.WasEverPlanned))
            reset.Plan(ResetCause.ClockSkew);
    }

    /// <summary>Handles a new or returning reporter, which may have reported the same keys as this node.</summary>
    /// <param name="previous">Null if the reporter was unknown.</param>
    private void OnAppeared(Reporter reporter, ReporterState? previous)
    {
        HasMetReporter = true;
        keys.Dispute(reporter.StartedAt); // It may also have reported the keys that this node has reported since then.
        if (previous is null)
            keys.PlanCorrectionOfForgotten(reporter.StartedAt);
        var partitionedSince = reporter.SuspectedSince + -options.SettleTime; // Detecting a partition takes up to SettleTime.

        // One that started long ago may have reported behind a partition. But a slow clock also makes a start look old, hence isNew.
        var isNew =
            reporter.Status is { Clock: not null, BehindSeconds: null }
            && members.HasConnectedSince(reporter.Node, Now + -options.ReplicationLagMax);
        if (previous is not null || (!isNew && clock.Age(reporter.StartedAt) > options.SettleTime))
            recovery.BeginRepair();

        // A reset makes the receiver drop the users on both sides of a partition, but the joins that follow it restore only the users on
        // the sender's side.
        var missedReset = previous is null ? reporter.StartedAt < reset.Latest : clock.Age(reset.Latest) < Now - reporter.SuspectedSince;
        if (missedReset || previous is ReporterState.WrittenOff or ReporterState.Ended)
            reset.Plan(ResetCause.ClustersMerged);
        else if (keys.LastEvictedAt >= partitionedSince) // A key that was forgotten for lack of memory cannot be corrected.
            reset.Plan(ResetCause.TooManyKeys);

        // The joins after a reset just before the partition lack only the keys that had not replicated yet. Those arrive now, so it is
        // enough to report all key changes for a while.
        if (clock.Age(reset.Latest) < Now - partitionedSince)
            recovery.FollowAllKeys(options.StabilityWait);
    }

    private void OnUnregistered(Reporter reporter, bool isGraceful)
    {
        var suspectedSince = reporter.SuspectedSince ??= Now;
        var isHandedOver = isGraceful && reporter.Status is { IsStopping: true, BehindSeconds: 0 }; // It had no events left to send.

        // handover checks that its last reported changes reach this node. TakeOver reassigns this node's copies of its events.
        handover.Begin(reporter, deadline: Now + options.ReplicationLagMax, reporters.HasOlderReporter);
        var hasAllCopies = router.TakeOver(reporter, reporter.BacklogSince ?? suspectedSince + -options.ReplicationLagMax, isHandedOver);
        reporters.MarkVanished(reporter);
        if (!isGraceful)
            return;

        // Copies cannot replace what only that reporter knew, so a reset must. The last older reporter may have known a failed node that
        // this one never met, and whose users no node has reported as gone. Or copies are missing, or its repair or reset was unfinished.
        var isLastOlder = reporter.JoinedAt is null && !reporters.Listed.Any(other => other.JoinedAt is null);
        var hasUncopiedEvents = (isLastOlder && !_views.HasAgreedWithOlder) || !hasAllCopies || reporter.BacklogSince < reporters.StartedAt;
        if (hasUncopiedEvents || reporter.Status.IsRepairing || reporter.Status.ResetBefore is not null)
            reset.Plan(ResetCause.BacklogLost);

        // Since 0.4.0 (which added Clock), a reporter waits until peers have its IsStopping. If that was lost, so were its last changes.
        if (reporter.Status is { Clock: not null, IsStopping: false })
            reset.Plan(ResetCause.ReporterLost);
        reporters.Remove(reporter);
    }

    /// <summary>Handles a reporter whose node is not up, or whose registration is gone.</summary>
    private void Suspect(Reporter reporter, bool isMember, List<ReportingEffect>? probes)
    {
        reporter.SuspectedSince ??= Now;
        reporter.HasExited |= !isMember;
        if (!reporter.HasExited)
            probes?.Add(new ReportingEffect.Probe(reporter.Node.Address));

        if (reporter is { HasExited: true, State: ReporterState.Missing or ReporterState.WrittenOff })
        {
            // It may have reported a change just before the crash, without replicating it.
            reporter.State = ReporterState.Ended;
            reset.Plan(ResetCause.ReporterLost);
        }
        else if (reporter.State == ReporterState.Missing && Now - reporter.SuspectedSince > options.WriteOffAfter)
        {
            reporter.State = ReporterState.WrittenOff;
            reset.Plan(ResetCause.ReporterLost);
        }

        if (!isMember && reporter.State == ReporterState.Ended)
            reporters.Remove(reporter);
    }

    private bool HasStoppedGracefully(Reporter reporter, TopicDiff diff) =>
        diff.Leaves.Any(leave =>
            IsRegistration(leave.Presence)
            && ProcessOf(leave.Presence.Node) == ProcessOf(reporter.Node)
            && leave.Reason is not (LeaveReason.NodeDown or LeaveReason.Unobserved)
        );

    private IEnumerable<(Presence Presence, ReporterStatus Status)> RegistrationsIn(TopicView registry) =>
        from presence in registry.GetByKey(options.Name)
        where IsRegistration(presence) && ProcessOf(presence.Node) != ProcessOf(directory.Self)
        let known = reporters.Find(presence.Node)
        let status = known?.Registration == presence ? known.Status : ReporterStatus.Read(presence.Meta)
        where status is not null
        select (presence, status!);

    private bool IsRegistration(Presence presence) => presence.Key == options.Name && presence.IsOwnedBy(options.Owner);
}
