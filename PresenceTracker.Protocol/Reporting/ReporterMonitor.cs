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
/// <para>While reporters come and go, a key (user) may be reported by none, or by two, and the receiver may have it wrong. This class
/// passes each such change to the parts that repair it: <c>keys</c> resends the state of the keys that this node has reported,
/// <c>recovery</c> times the periods of extra caution, and <c>resets</c> decides whether the receiver must rebuild its state.</para>
/// </remarks>
internal sealed class ReporterMonitor(
    ReportingOptions options,
    NodeDirectory directory,
    ReportingClock clock,
    MemberHistory members,
    Stability stability,
    ReporterTable reporters,
    ViewComparison views,
    FollowedKeys keys,
    RecoveryWindows recovery,
    ResetPlan reset,
    ResetRules resets,
    HandoverCheck handover,
    EventRouter router
)
{
    // Smaller jumps of the clock are within the usual difference between the times at which two nodes see a change.
    private const long HarmlessJumpMilliseconds = 50;

    // A node that stays for longer after its stop notice has stopped only its reporter, as after a webhook's 410.
    private static readonly TimeSpan ShutdownTimeMax = TimeSpan.FromSeconds(30);

    /// <summary>Whether any reporter has appeared or returned since this node started.</summary>
    public bool HasMetReporter { get; private set; }

    /// <summary>Whether all other nodes are stopping or have exited. One that is only unreachable may still have users.</summary>
    public bool IsLastNode =>
        directory.Staying.All(other =>
            Now - members.StopNoticeOf(other.Record.Node) < ShutdownTimeMax
            || reporters.Find(other.Record.Node) is { State: ReporterState.Ended }
        );

    private MonotonicTime Now => clock.Now;

    /// <summary>Adds the older reporters: those that started before this node.</summary>
    public void Start(TopicView registry, IEnumerable<TopicView> topics)
    {
        AddFailedMembers();
        members.AddNodesOf(topics.SelectMany(topic => topic), Now);
        foreach (var (presence, status) in RegistrationsIn(registry))
        {
            clock.Observe(status.Clock);

            // They see every change that this node sees from now on, so they are relied on at once.
            var reporter = reporters.Add(presence.Node, status, joinedAt: null);
            reporter.Update(presence, status, Now, stability.Time);
            reporter.MarkListed(since: Now + -options.SettleTime, isCaughtUp: true);
        }

        reporters.MarkStarted();
        views.Compare();
        ReadStatuses();
    }

    public void OnRegistryChanged(TopicDiff diff)
    {
        AddFailedMembers();
        var registrations = RegistrationsIn(diff.After).ToList();
        foreach (var (presence, status) in registrations)
            OnRegistered(presence, status);

        var listed = new SortedSet<ulong>(registrations.Select(registration => ProcessOf(registration.Presence.Node)));
        var vanished = reporters.Listed.Where(reporter => !listed.Contains(ProcessOf(reporter.Node))).ToList();
        vanished.ForEach(reporter => reporter.State = ReporterState.Missing);
        vanished.ForEach(reporter => OnVanished(reporter, HasStoppedGracefully(reporter, diff)));
        if (vanished.Count > 0)
            CheckMembership(probes: null);
        else
            views.Compare();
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

        views.Compare();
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
        var resetAt = known?.Status.ResetPendingSince + (long)ReportingOptions.ResetDelay.TotalMilliseconds;
        if (resetAt is not null && status.ResetPendingSince is null)
            keys.PlanCorrectionOfJoins(since: resetAt.Value - ReportingClock.ToleranceMilliseconds);

        var reporter = known ?? reporters.Add(presence.Node, status, joinedAt: Now);
        reporter.Update(presence, status, Now, stability.Time);
        FollowClockOf(reporter);
        if (previous == ReporterState.Listed)
            return;

        OnAppeared(reporter, previous);
        reporter.MarkListed(since: Now, isCaughtUp: false);
    }

    private void FollowClockOf(Reporter reporter)
    {
        var jump = clock.Observe(reporter.Status.Clock);
        if (jump > HarmlessJumpMilliseconds)
            keys.PlanCorrectionOfAll();
        resets.OnClockJumped(reporter, jump);
    }

    /// <summary>Handles a new or returning reporter, which may have reported the same keys as this node.</summary>
    /// <param name="previous">Null if the reporter was unknown.</param>
    private void OnAppeared(Reporter reporter, ReporterState? previous)
    {
        HasMetReporter = true;
        keys.Dispute(reporter.StartedAtUnix); // It may also have reported the keys that this node has reported since then.
        if (previous is null)
            keys.PlanCorrectionOfForgotten(reporter.StartedAtUnix);

        // One that started long ago may have reported behind a partition. But a slow clock also makes a start look old, hence isNew.
        var isNew = reporter.Status.IsNew && members.HasConnectedSince(reporter.Node, Now + -options.ReplicationLagMax);
        if (previous is not null || (!isNew && clock.Age(reporter.StartedAtUnix) > options.SettleTime))
            recovery.BeginRepair();

        var partitionedSince = reporter.SuspectedSince + -options.SettleTime; // Detecting a partition takes up to SettleTime.
        resets.OnAppeared(reporter, previous, partitionedSince);

        // The joins after a reset just before the partition lack only the keys that had not replicated yet. Those arrive now, so it is
        // enough to report all key changes for a while.
        if (clock.Age(reset.Latest) < Now - partitionedSince)
            recovery.FollowAllKeys(options.StabilityWait);
    }

    private void OnVanished(Reporter reporter, bool isGraceful)
    {
        var suspectedSince = reporter.SuspectedSince ??= Now;
        var isHandedOver = isGraceful && reporter.Status is { IsStopping: true, BehindSeconds: 0 }; // It had no events left to send.

        // handover checks that its last reported changes reach this node. TakeOver reassigns this node's copies of its events.
        handover.Begin(reporter);
        var hasAllCopies = router.TakeOver(reporter, reporter.BacklogSince ?? suspectedSince + -options.ReplicationLagMax, isHandedOver);
        reporters.MarkVanished(reporter);
        if (!isGraceful)
            return;

        resets.OnStopped(reporter, hasAllCopies);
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
            reporter.State = ReporterState.Ended;
            resets.OnLost();
        }
        else if (reporter.State == ReporterState.Missing && Now - reporter.SuspectedSince > options.WriteOffAfter)
        {
            reporter.State = ReporterState.WrittenOff;
            resets.OnLost();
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
