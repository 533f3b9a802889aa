namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// In a rolling restart, a last-seen time outlives the node of its user. That holds for the keys that had left the node when it was asked
/// to stop, and for those that were still there. A new node has these times when it becomes ready.
/// </summary>
internal sealed class HandoverChecker : Checker
{
    // For each process and key, the earliest time that is right.
    private readonly SortedDictionary<(ulong Process, string Key), long> _owed = new(
        Comparer<(ulong Process, string Key)>.Create(
            (one, other) => one.Process == other.Process ? string.CompareOrdinal(one.Key, other.Key) : one.Process.CompareTo(other.Process)
        )
    );
    private readonly SortedSet<ulong> _stopped = [];

    public override string Rule => "a rolling restart loses no last-seen time";

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        if (!node.Options.IsRollingRestart || node.IsLeaving)
            return;

        foreach (var (presence, _) in batch.Diffs.SelectMany(diff => diff.Leaves).Where(leave => IsUserOf(node, leave.Presence)))
        {
            var silence = batch.TimedOut.LastOrDefault(timedOut => timedOut.Id == presence.Id).Silence;
            _owed[(node.ProcessId, presence.Key)] = SimulatedTable.UtcNowOf(node) - silence.Ticks;
        }
    }

    public override void Leaving(SimulatedNode node)
    {
        if (!node.Options.IsRollingRestart)
            return;

        foreach (var presence in node.Shards.SelectMany(shard => shard.View.Topics).SelectMany(topic => topic))
        {
            if (IsUserOf(node, presence))
                _owed.TryAdd((node.ProcessId, presence.Key), 0);
        }
    }

    public override void Ended(SimulatedNode node) => _stopped.Add(node.ProcessId);

    public override void LastSeenLoaded(SimulatedNode node)
    {
        foreach (var (process, key) in _owed.Keys)
        {
            if (_stopped.Contains(process) && node.LastSeen.Find(key) is null)
                throw Violation($"{node} is ready and has no time for {key}, whose node has stopped");
        }
    }

    public override void IdleEnded(SimulatedCluster cluster)
    {
        foreach (var ((_, key), aliveAt) in _owed)
        {
            cluster.Coverage.Add("last seen after a rolling restart");
            if (cluster.Running.FirstOrDefault(node => !(node.LastSeen.Find(key) >= aliveAt)) is { } node)
                throw Violation($"{key} was alive at {aliveAt}, but {node} has the time '{node.LastSeen.Find(key)}'");
        }
    }

    private static bool IsUserOf(SimulatedNode node, Presence presence) => presence.Node.Incarnation.ProcessId == node.ProcessId;
}
