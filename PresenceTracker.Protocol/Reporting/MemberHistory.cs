using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Remembers when each other node (member) was alive, so that this node can judge which joins and leaves the other reporters have seen. A
/// reporter is a node that sends those events to a shared webhook or handler, and registers by publishing its status to the others. A node
/// sees only the presences of members that it has met, and decides for itself when one has ended (is down or gone). So reporters see the
/// same changes only while they agree on the members: they compare hashes that include <see cref="Checksum"/>, and a match is recorded by
/// <see cref="Agreed"/>. The history also flags two kinds of member whose reports are uncertain: one that failed before a registration
/// could arrive (<see cref="Update"/>), and a reporter that stopped without its stop notice arriving (<see cref="OwesStopNotice"/>).
/// </summary>
internal sealed class MemberHistory(NodeDirectory directory)
{
    // Longer than any sensible leave grace: the time for which the presences of an ended member stay visible.
    private static readonly TimeSpan RememberedFor = TimeSpan.FromDays(1);

    // A member that has been up for this long without registering is assumed not to be a reporter.
    private static readonly TimeSpan RegistersWithin = TimeSpan.FromMinutes(1);

    private readonly SortedDictionary<ulong, Member> _byProcess = [];
    private List<Member> _alive = [];
    private long _failuresSeen;

    /// <summary>The XOR of the process ids of the other members that are not down.</summary>
    public ulong Checksum { get; private set; }

    /// <returns>The members that have just gone down or failed, and that may have been reporting without this node's knowledge.</returns>
    public List<NodeId> Update(MonotonicTime now)
    {
        // Read the failures before the nodes, so that a node that fails between the two reads is not seen as both failed and alive.
        var failures = directory.RecentFailures;
        List<Member> alive = [];
        List<NodeId> failed = [];
        foreach (var (record, state) in directory.Staying)
        {
            if (state == MemberState.Down)
            {
                failed.Add(record.Node);
                continue;
            }

            var member = MemberOf(record.Node, now);
            if (!member.IsAlive)
                (member.AliveSince, member.MayBeUnregistered) = (now, true);
            if (state == MemberState.Up && now - member.AliveSince > RegistersWithin)
                member.MayBeUnregistered = false;
            member.LastAlive = now;
            alive.Add(member);
        }

        _alive.ForEach(member => member.IsAlive = false);
        alive.ForEach(member => member.IsAlive = true);
        _alive = alive;
        Checksum = alive.Aggregate(0UL, (sum, member) => sum ^ member.Process);

        foreach (var (number, node) in failures.Where(failure => failure.Number > _failuresSeen))
        {
            _failuresSeen = number;
            failed.Add(node);
        }

        var unregistered = failed.FindAll(node => MemberOf(node, now) is { MayBeUnregistered: true, IsAlive: false });
        unregistered.ForEach(node => MemberOf(node, now).MayBeUnregistered = false);
        return unregistered;
    }

    /// <summary>Records the nodes of the presences that are listed at the start, because such a node may have ended already.</summary>
    public void AddNodesOf(IEnumerable<Presence> presences, MonotonicTime now)
    {
        foreach (var presence in presences.Where(presence => !presence.Node.IsSameProcess(directory.Self)))
            MemberOf(presence.Node, now);
    }

    public void Registered(NodeId node, ReporterStatus status, MonotonicTime now)
    {
        var member = MemberOf(node, now);
        member.MayBeUnregistered = false;
        member.OwesStopNotice = !status.IsStopping;
        member.StopNoticeAt = status.IsStopping ? member.StopNoticeAt ?? now : null;
    }

    /// <summary>Whether the member is or was a reporter, and its last status did not announce a graceful stop.</summary>
    public bool OwesStopNotice(NodeId node) => Find(node) is { OwesStopNotice: true };

    public MonotonicTime? StopNoticeOf(NodeId node) => Find(node)?.StopNoticeAt;

    public void Agreed(MonotonicTime now) => _alive.ForEach(member => member.AgreedAt = now);

    /// <summary>Whether all reporters saw this member alive at some point since that time. True for this node and unknown ones.</summary>
    public bool WasAgreedSince(NodeId node, MonotonicTime time) => Find(node) is not { } member || member.AgreedAt >= time;

    public bool HasConnectedSince(NodeId node, MonotonicTime time) => Find(node)?.AliveSince >= time;

    public bool HasEnded(NodeId node) => Find(node) is { IsAlive: false };

    public bool HasEndedBefore(NodeId node, MonotonicTime? time) => Find(node)?.LastAlive < time;

    public bool HasAnyEndedBefore(MonotonicTime time) => _byProcess.Values.Any(member => member.LastAlive < time);

    public void Expire(MonotonicTime now)
    {
        foreach (var old in _byProcess.Values.Where(member => now - member.LastAlive > RememberedFor).ToList())
            _byProcess.Remove(old.Process);
    }

    private Member? Find(NodeId node) => _byProcess.GetValueOrDefault(node.Incarnation.ProcessId);

    private Member MemberOf(NodeId node, MonotonicTime now) =>
        Find(node) ?? (_byProcess[node.Incarnation.ProcessId] = new Member(node.Incarnation.ProcessId) { LastAlive = now });

    private sealed class Member(ulong process)
    {
        public ulong Process { get; } = process;

        public bool IsAlive { get; set; }

        public MonotonicTime AliveSince { get; set; }

        public MonotonicTime LastAlive { get; set; }

        /// <summary>When all reporters last saw it alive; null if they never did.</summary>
        public MonotonicTime? AgreedAt { get; set; }

        /// <summary>Whether it may be a reporter whose registration has not arrived yet.</summary>
        public bool MayBeUnregistered { get; set; } = true;

        public bool OwesStopNotice { get; set; }

        public MonotonicTime? StopNoticeAt { get; set; }
    }
}
