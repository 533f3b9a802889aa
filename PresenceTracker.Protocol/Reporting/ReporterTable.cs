using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// This node's list of the other <em>reporters</em>: the nodes that send presence events to a webhook or event handler that the whole
/// cluster shares. One reporter, the <em>owner</em>, sends the events of each topic. It is chosen by rendezvous hashing, so nodes with the
/// same list choose the same owner without a message.
/// </summary>
/// <remarks>
/// A reporter announces itself and its <see cref="ReporterStatus"/> in a replicated record, its <em>registration</em>. It is
/// <em>listed</em> while this node sees that record. If the record disappears without a graceful stop, the reporter is <em>missing</em>:
/// crashed or partitioned. <see cref="ReporterMonitor"/> keeps the table up to date.
/// </remarks>
internal sealed class ReporterTable(NodeDirectory directory, ReportingClock clock)
{
    private readonly SortedDictionary<ulong, Reporter> _byProcess = [];
    private readonly List<(Reporter Reporter, MonotonicTime At)> _vanished = [];

    /// <summary>This node, which is not in the table.</summary>
    public NodeId Self => directory.Self;

    /// <summary>When this node began to report.</summary>
    public MonotonicTime StartedAt { get; private set; }

    /// <summary><see cref="StartedAt"/> in Unix milliseconds.</summary>
    public long StartedAtUnix { get; private set; }

    /// <summary>Whether this node has begun its graceful shutdown.</summary>
    public bool IsStopping { get; set; }

    public IEnumerable<Reporter> All => _byProcess.Values;

    public IEnumerable<Reporter> Listed => All.Where(reporter => reporter.State == ReporterState.Listed);

    /// <summary>The reporters that stopped or failed so recently that they may have sent an event that this node has yet to see.</summary>
    public IEnumerable<Reporter> RecentlyVanished => _vanished.Select(vanished => vanished.Reporter);

    public bool IsAnyMissing => All.Any(reporter => reporter.State == ReporterState.Missing);

    /// <summary>Whether a reporter's queue is full. It then merges each topic's events, omitting those that cancel each other.</summary>
    public bool IsAnyCoalescing => Listed.Any(reporter => reporter.Status.IsCoalescing);

    /// <summary>Identifies a reporter. The rest of a node id can change while its process runs.</summary>
    public static ulong ProcessOf(NodeId node) => node.Incarnation.ProcessId;

    public void MarkStarted() => (StartedAt, StartedAtUnix) = (clock.Now, clock.UnixNow);

    public Reporter? Find(NodeId node) => _byProcess.GetValueOrDefault(ProcessOf(node));

    /// <param name="joinedAt">When this node first saw the registration; null if the reporter started before this node.</param>
    public Reporter Add(NodeId node, ReporterStatus status, MonotonicTime? joinedAt) =>
        _byProcess[ProcessOf(node)] = new Reporter(node, status) { JoinedAt = joinedAt };

    /// <summary>Adds a node that failed before a registration could arrive. It may have sent events, so it counts as missing.</summary>
    public void AddUnregistered(NodeId node) =>
        _byProcess.TryAdd(ProcessOf(node), new Reporter(node, new ReporterStatus()) { State = ReporterState.Missing });

    public void Remove(Reporter reporter) => _byProcess.Remove(ProcessOf(reporter.Node));

    public void MarkVanished(Reporter reporter) => _vanished.Add((reporter, clock.Now));

    /// <param name="stableTime">The time up to which all reporters have seen every change; null if there is none yet.</param>
    public void ForgetVanished(MonotonicTime? stableTime) => _vanished.RemoveAll(vanished => vanished.At <= stableTime);

    /// <returns>Null if this node owns the topic.</returns>
    public Reporter? OwnerOf(string topic) => Choose(topic, _ => true);

    /// <summary>Like <see cref="IsAnyCoalescing"/>, but only for the topic's owner. False if that is this node.</summary>
    public bool IsOwnerCoalescing(string topic) => IsAnyCoalescing && OwnerOf(topic) is { Status.IsCoalescing: true };

    /// <summary>Returns the reporter with the highest hash for the topic, among this node and the candidates; null for this node.</summary>
    public Reporter? Choose(string topic, Func<Reporter, bool> isCandidate)
    {
        // The hash is of the address, so an ended process at this node's address is left out: it would tie with this node, and ties go to
        // the older one.
        var self = Self;
        var others = Listed.Where(other => other.Node.Address != self.Address && isCandidate(other));
        return Find(ActingNode.Choose(others.Select(other => other.Node).Append(self), topic)!);
    }
}
