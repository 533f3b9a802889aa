namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// From the deadline on, all nodes give the same last-seen time for each key. If the node on which the key left last still runs, and clocks
/// are right, the time is not earlier than the owner's last sign of life. It is not later than that leave, unless a node that knew of the
/// leave still listed the key afterwards. A new node that has loaded the table knows every key that its peers all knew at its start.
/// </summary>
internal sealed class LastSeenChecker(RecoveryDeadline deadline) : Checker
{
    private static readonly TimeSpan MergedWithin = TimeSpan.FromSeconds(10);

    private readonly SortedDictionary<string, (SimulatedNode Node, long AliveAt, long At, bool IsFinal)> _reported = new(
        StringComparer.Ordinal
    );
    private readonly SortedDictionary<(ulong Node, ulong Peer), List<string>> _knownAtStart = [];

    private readonly SortedDictionary<string, MonotonicTime> _leftAt = new(StringComparer.Ordinal);

    public override string Rule => "last seen agrees across nodes";

    public override void Started(SimulatedNode node)
    {
        foreach (var peer in node.Cluster.Running)
            _knownAtStart[(node.ProcessId, peer.ProcessId)] = [.. peer.LastSeen.SharedKeys];
    }

    public override void LastSeenLoaded(SimulatedNode node)
    {
        var known = node.LastSeen.Peers.Select(peer => KnownAtStart(node, peer)).ToList();
        if (known.Count == 0)
            return;

        if (known[0].Find(key => known.TrueForAll(keys => keys.Contains(key)) && node.LastSeen.Find(key) is null) is { } missing)
        {
            throw Violation($"{node} is ready and does not know when {missing} was last seen, which all its peers knew at its start");
        }
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        // A holder also reports the end of a lease whose older copy its readers still see.
        var leaves = batch.Diffs.SelectMany(diff => diff.Events).Where(change => change.Kind == PresenceEventKind.Left);
        foreach (var (_, presence, _, reason) in batch.UnseenLeaves.Concat(leaves))
        {
            _leftAt[presence.Key] = node.Cluster.Events.Now;
            if (presence.Node.Incarnation.ProcessId == node.ProcessId)
            {
                var now = SimulatedTable.UtcNowOf(node);
                var silence = batch.TimedOut.LastOrDefault(timedOut => timedOut.Id == presence.Id).Silence;
                _reported[presence.Key] = (node, now - silence.Ticks, now, IsFinal: true);
            }
            else if (
                _reported.TryGetValue(presence.Key, out var report)
                && (
                    UtcTicks.OfUnixSeconds(presence.SinceUnixSeconds) >= report.At
                    || (reason is LeaveReason.NodeDown or LeaveReason.NodeLeft && node.LastSeen.Find(presence.Key) >= report.AliveAt)
                )
            )
            {
                // The key joined another node after the report. If that node crashes before it reports the leave, the others must share
                // the later time at which they saw it. Or this node had the report when the key's other node fell silent.
                _reported[presence.Key] = report with { IsFinal = false };
            }
        }
    }

    /// <summary>The stopping node lists these keys after any report so far, so it may give them a later time.</summary>
    public override void HandingOver(SimulatedNode node, ImmutableArray<PresenceEvent> leaves)
    {
        foreach (var key in leaves.Select(leave => leave.Presence.Key).Where(_reported.ContainsKey))
            _reported[key] = _reported[key] with { IsFinal = false };
    }

    /// <summary>Leases still end after the last fault, so a time may be on its way. The nodes get a few seconds for each new one.</summary>
    public override void TimePassed(SimulatedCluster cluster)
    {
        if (!deadline.IsDue(cluster))
            return;

        var nodes = cluster.Running.ToList();
        foreach (var key in _leftAt.Keys.Where(key => cluster.Events.Now - _leftAt[key] > MergedWithin))
        {
            if (nodes.Find(node => node.LastSeen.Find(key) != nodes[0].LastSeen.Find(key)) is { } other)
                throw Violation($"{nodes[0]} and {other} still disagree after {deadline.At} on when {key} was last seen");
        }
    }

    public override void IdleEnded(SimulatedCluster cluster)
    {
        var nodes = cluster.Running.ToList();
        foreach (var key in _leftAt.Keys)
        {
            var at = nodes[0].LastSeen.Find(key);
            if (nodes.Find(node => node.LastSeen.Find(key) != at) is { } other)
            {
                throw Violation($"{key} was last seen at {at} on {nodes[0]}, and at {other.LastSeen.Find(key)} on {other}");
            }

            if (!cluster.Options.HasTrueWallClocks || !_reported.TryGetValue(key, out var report) || !report.Node.IsAlive)
                continue;

            cluster.Coverage.Add(report.IsFinal ? "last seen as reported" : "last seen as inferred");
            if (!(at >= report.AliveAt) || (report.IsFinal && at > report.At))
            {
                throw Violation(
                    $"{key} was last seen at {at} on all nodes, but it was alive at {report.AliveAt} and left {report.Node} at {report.At}"
                );
            }
        }
    }

    private List<string> KnownAtStart(SimulatedNode node, NodeId peer) =>
        _knownAtStart.GetValueOrDefault((node.ProcessId, peer.Incarnation.ProcessId), []);
}
