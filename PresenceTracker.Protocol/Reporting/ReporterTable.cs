using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// This node's list of the other reporters. A reporter is a node that sends presence events to a receiver that the whole cluster shares: a
/// webhook or an event handler. The table tells which reporters exist, which one owns a topic, and whether they all have the same list.
/// </summary>
/// <remarks>
/// Each reporter announces itself with a presence, its <em>registration</em>, whose meta is its status. The <em>owner</em> of a topic sends
/// that topic's events. It is chosen by rendezvous hashing, so nodes with the same list choose the same owner without a message.
/// <para>A reporter is <em>listed</em> while this node sees its registration, and only then owns topics (its <c>ActiveSince</c> is set).
/// If the registration goes without a graceful stop, it is <em>missing</em>: crashed or partitioned. <see cref="ReporterMonitor"/> makes
/// these changes.</para>
/// </remarks>
internal sealed class ReporterTable(NodeDirectory directory, ReportingClock clock, MemberHistory members, Stability stability)
{
    private readonly SortedDictionary<ulong, Reporter> _byProcess = [];

    // Reporters whose registration has just gone, gracefully or not, until all others have seen the changes up to that time.
    private readonly List<(Reporter Reporter, MonotonicTime At)> _vanished = [];

    /// <summary>When this node began to report.</summary>
    public MonotonicTime StartedAt { get; private set; }

    /// <summary><see cref="StartedAt"/> in Unix milliseconds.</summary>
    public long StartedAtUnix { get; private set; }

    public bool IsStopping { get; set; }

    /// <summary>
    /// Whether an older reporter has ever had the same view as this node. Until then, it may know of leaves that this node cannot report,
    /// so the receiver needs a reset if the last older reporter stops.
    /// </summary>
    public bool HasAgreedWithOlder { get; private set; }

    public IEnumerable<Reporter> All => _byProcess.Values;

    /// <summary>The reporters whose registration this node currently sees.</summary>
    public IEnumerable<Reporter> Listed => All.Where(reporter => reporter.State == ReporterState.Listed);

    /// <summary>The reporters that disappeared so recently that they may have sent an event that this node has yet to see.</summary>
    public IEnumerable<Reporter> RecentlyVanished => _vanished.Select(vanished => vanished.Reporter);

    public bool IsAnyMissing => All.Any(reporter => reporter.State == ReporterState.Missing);

    /// <summary>Whether this node still reports changes in the topics of a new reporter.</summary>
    public bool IsHandingOver => Listed.Any(reporter => reporter.CaughtUpSince is null);

    /// <summary>Whether a reporter's backlog is full, so that it sends only net changes and omits the ones in between.</summary>
    public bool IsAnyCoalescing => Listed.Any(reporter => reporter.Status.IsCoalescing);

    /// <summary>Whether a reporter runs release 0.2.0, which publishes no start time.</summary>
    public bool HasLegacyReporter => Listed.Any(reporter => reporter.Status.StartedAt is null);

    /// <summary>Whether a reporter started before this one, is not stopping, and publishes its clock, as all do since 0.4.0.</summary>
    public bool HasOlderReporter => Listed.Any(reporter => reporter is { JoinedAt: null, Status: { Clock: not null, IsStopping: false } });

    /// <summary>Identifies a reporter. A running process may take a higher incarnation, and is still the same reporter.</summary>
    public static ulong ProcessOf(NodeId node) => node.Incarnation.ProcessId;

    public void MarkStarted() => (StartedAt, StartedAtUnix) = (clock.Now, clock.UnixNow);

    public Reporter? Find(NodeId node) => _byProcess.GetValueOrDefault(ProcessOf(node));

    /// <param name="joinedAt">Null if the reporter started before this node.</param>
    public Reporter Add(Presence registration, ReporterStatus status, MonotonicTime? joinedAt)
    {
        // Release 0.2.0 has only the registration's whole second. Round up, so that presences of that second count as older than it.
        var startedAt = status.StartedAt ?? (registration.SinceUnixSeconds + 1) * 1000;
        return _byProcess[ProcessOf(registration.Node)] = new Reporter(registration.Node, startedAt, status) { JoinedAt = joinedAt };
    }

    public void Remove(Reporter reporter) => _byProcess.Remove(ProcessOf(reporter.Node));

    public void MarkVanished(Reporter reporter) => _vanished.Add((reporter, clock.Now));

    /// <summary>Adds each new member that has failed before its registration could arrive. It counts as a missing reporter.</summary>
    public void AddFailedMembers()
    {
        foreach (var node in members.Update(clock.Now))
        {
            var unknown = new ReporterStatus(BehindSeconds: null, StartedAt: null, ResetBefore: null, IsRepairing: false);
            _byProcess.TryAdd(ProcessOf(node), new Reporter(node, startedAt: 0, unknown) { State = ReporterState.Missing });
        }
    }

    /// <returns>Null if this node owns the topic.</returns>
    public Reporter? OwnerOf(string topic) => Choose(topic, _ => true);

    public bool IsOwnedByThisNode(string topic) => OwnerOf(topic) is null;

    /// <summary>Whether another reporter owns the topic and may omit a change that reverses a report of this node.</summary>
    public bool IsOwnerCoalescing(string topic) => IsAnyCoalescing && OwnerOf(topic) is { Status.IsCoalescing: true };

    /// <summary>Returns the one that ranks first for the topic among this node and the candidates; null for this node.</summary>
    public Reporter? Choose(string topic, Func<Reporter, bool> isCandidate)
    {
        var self = directory.Self;
        // The ranking hashes addresses, so an ended process at this node's address would tie with this node, and win as the older.
        var others = All.Where(other => other.ActiveSince is not null && other.Node.Address != self.Address && isCandidate(other));
        return Find(ActingNode.Choose(others.Select(other => other.Node).Append(self), topic)!);
    }

    /// <summary>
    /// Checks whether all reporters know the same reporters and cluster members. Each publishes a checksum of both sets, its <em>view</em>.
    /// While the views agree, the <em>stable time</em> advances: the time up to which every reporter has seen every change.
    /// </summary>
    /// <remarks>Call <see cref="AddFailedMembers"/> first, which refreshes the members.</remarks>
    public void CompareViews()
    {
        var listed = Listed.ToList();
        stability.Advance(ViewOf(listed, selfAsReporter: true, selfAsMember: true), listed.ConvertAll(other => other.Status), clock.Now);

        // The remaining steps do not depend on each other.
        HasAgreedWithOlder |= listed.Exists(reporter => reporter.JoinedAt is null && HasOurView(reporter.Status, listed));
        UpdateMemberHistory(listed);
        _vanished.RemoveAll(vanished => stability.IsStableThrough(vanished.At));
        CompleteHandovers(listed);
    }

    // A checksum is the XOR of process ids. The table and the member history omit this node, but the other reporters count it.
    private ulong ViewOf(List<Reporter> listed, bool selfAsReporter, bool selfAsMember)
    {
        var self = ProcessOf(directory.Self);
        var reporters = listed.Aggregate(selfAsReporter ? self : 0, (sum, reporter) => sum ^ ProcessOf(reporter.Node));
        return StableHash.Of(reporters, members.Checksum ^ (selfAsMember ? self : 0));
    }

    /// <summary>Whether an older reporter has this node's view, or differs only by not having noticed this node yet.</summary>
    private bool HasOurView(ReporterStatus older, List<Reporter> listed)
    {
        if (older.View == ViewOf(listed, selfAsReporter: true, selfAsMember: true))
            return true;

        // Release 0.2.0 publishes no view, so it counts as one that has not noticed this node.
        var lacksOnlyThisNode =
            older.View is null
            || older.View == ViewOf(listed, selfAsReporter: false, selfAsMember: true)
            || older.View == ViewOf(listed, selfAsReporter: false, selfAsMember: false);

        // The receiver orders events by time, so reporters must also agree on the clock. The older one has not adjusted to ours yet.
        var isClockBehind = clock.UnixNow - older.Clock > ReportingClock.ToleranceMilliseconds;
        return lacksOnlyThisNode && !isClockBehind;
    }

    /// <summary>Records which members are reporters, and when all reporters last had the same members.</summary>
    private void UpdateMemberHistory(List<Reporter> listed)
    {
        listed.ForEach(reporter => members.Registered(reporter.Node, reporter.Status, clock.Now));
        if (stability.IsAgreed)
            members.Agreed(clock.Now);
    }

    /// <summary>This node stops reporting the topics of a new reporter once the time at which that one got them is stable.</summary>
    private void CompleteHandovers(List<Reporter> listed)
    {
        foreach (var reporter in listed.Where(reporter => reporter.ActiveSince <= stability.Time))
            reporter.CaughtUpSince ??= clock.Now;
    }
}
