namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that nothing removed comes back. An ended presence does not reappear, even after its node was purged. A removed incarnation
/// returns only with a higher refutation number, and never once superseded. A dead process stays gone once all nodes have removed it and
/// none of its messages are in flight.
/// </summary>
internal sealed class ResurrectionChecker : Checker
{
    // For this long after a node was hidden, a shard may still remove that node's presences on its own.
    private static readonly TimeSpan HeldWithin = TimeSpan.FromSeconds(40);

    private readonly NodeVisibility _visibility = new();
    private readonly SortedDictionary<(ulong Process, int Shard), SortedSet<string>> _endedRefs = [];
    private readonly SortedDictionary<(ulong Process, NodeId Removed), (ulong Refutation, MonotonicTime At)> _removedAt = [];
    private readonly List<SimulatedNode> _dead = [];
    private readonly SortedSet<ulong> _forgotten = [];

    public override string Rule => "removed nodes and presences do not reappear";

    public override void Ended(SimulatedNode node) => _dead.Add(node);

    public override void TimePassed(SimulatedCluster cluster)
    {
        if (cluster.Running.Any(node => node.IsPaused))
        {
            return;
        }

        foreach (var node in _dead.Where(node => node.InFlight == 0 && !IsKnown(cluster, node)).ToList())
        {
            cluster.Coverage.Add("dead process removed by all nodes");
            _forgotten.Add(node.ProcessId);
            _dead.Remove(node);
        }
    }

    public override void MembershipDecided(SimulatedNode node, MembershipEffect effect)
    {
        var shown = effect switch
        {
            MembershipEffect.NodeUp(var record) => record,
            MembershipEffect.NodeReturned(var record) => record,
            MembershipEffect.NodeRenamed(_, var record) => record,
            _ => null,
        };
        if (shown is not null && _forgotten.Contains(shown.Node.Incarnation.ProcessId))
        {
            throw Violation($"{node} holds {shown.Node} as up, although it is dead, silent and was removed by all nodes");
        }

        if (effect is MembershipEffect.NodeRemoved(var removed, _))
        {
            ForgetOldest(node);
            var record = node.Monitor.Members.FirstOrDefault(member => member.Node == removed && member.State == MemberState.Removed);
            _removedAt[(node.ProcessId, removed)] = (record?.Refutation ?? ulong.MaxValue, node.Clock.Now);
        }
        else if (
            shown is not null
            && _removedAt.TryGetValue((node.ProcessId, shown.Node), out var last)
            && shown.Refutation <= last.Refutation
            && node.Clock.Now - last.At < node.Options.Membership.RemovalRecordLifetime
        )
        {
            throw Violation($"{node} holds {shown.Node} as up at refutation {shown.Refutation}, which it has removed at {last.Refutation}");
        }
    }

    public override void EpochBegan(SimulatedNode node, ReplicaId replica)
    {
        _visibility.EpochBegan(node, replica.Shard);
        _endedRefs[(node.ProcessId, replica.Shard)] = new(StringComparer.Ordinal);
    }

    public override void ShardNotified(SimulatedNode node, int shard, MembershipEffect effect) =>
        _visibility.ShardNotified(node, shard, effect);

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        var endedRefs = _endedRefs[(node.ProcessId, shard)];
        foreach (var change in batch.AllDiffs.SelectMany(diff => diff.Events))
        {
            if (change.Kind != PresenceEventKind.Left && HasEnded(change.Presence))
            {
                throw Violation($"{change.Presence} is shown again on {node}, which has already reported its leave");
            }

            if (!isRelease && EndedBy(change, node, shard) is { } gone)
            {
                endedRefs.Add(gone.Ref);
                endedRefs.Add(NameOf(gone, node));
                if (gone.Term > 1 && node.Cluster.Truth.Find(gone) is { WasEndedByCall: true })
                    endedRefs.Add(NameOfAdoption(gone));
            }
        }

        bool HasEnded(Presence presence) =>
            endedRefs.Contains(NameOf(presence, node)) || endedRefs.Contains(NameOfAdoption(presence)) || HasFirstHolderEnded(presence);

        // An adopter may have missed the end. Its copy is another presence with the same ref, which must not come back either.
        bool HasFirstHolderEnded(Presence presence) => endedRefs.Contains(presence.Ref) && !node.Cluster.Truth.WasAdopted(presence.Ref);
    }

    // A node that loses the same holder twice can adopt its lease twice, with the same term.
    private static string NameOf(Presence presence, SimulatedNode node) =>
        $"{presence.Ref} {presence.Term} {presence.Node.Incarnation.ProcessId} {node.Cluster.Truth.Find(presence)?.Presence.Dot}";

    // Both of those adoptions have this name. The second is wrong if a call has ended the first copy.
    private static string NameOfAdoption(Presence presence) =>
        $"{presence.Ref} {presence.Term} {presence.Node.Incarnation.ProcessId} renewed {presence.Stamps.Renewal.Ticks}";

    // A node keeps a limited number of removal records. Drop those that it has evicted.
    private void ForgetOldest(SimulatedNode node)
    {
        var known = new SortedSet<string>(node.Monitor.Members.Select(member => member.Node.Address), StringComparer.Ordinal);
        foreach (
            var removal in _removedAt
                .Keys.Where(removal => removal.Process == node.ProcessId && !known.Contains(removal.Removed.Address))
                .ToList()
        )
        {
            _removedAt.Remove(removal);
        }
    }

    /// <summary>Returns the presence that this event ends permanently, or null if it ends none.</summary>
    private Presence? EndedBy(PresenceEvent change, SimulatedNode node, int shard)
    {
        var gone = change.Kind switch
        {
            PresenceEventKind.Left when change.Reason is not (LeaveReason.NodeDown or LeaveReason.NodeLeft) => change.Presence,
            PresenceEventKind.Updated => change.Previous,
            _ => null,
        };
        if (gone is null || node.Cluster.Truth.Find(gone) is not { HasEnded: true } entry)
            return null;

        // The shard may hold a presence of a node that is away. If the same key appears, that presence leaves, although its owner has not
        // ended it; the shard need not remember such an end. For any other reason a presence leaves only when the shard reads its removal.
        var mayHaveYielded = change.Kind == PresenceEventKind.Updated || change.Reason == LeaveReason.Replaced;
        var isAway = _visibility.IsSuspect(node, shard, gone.Node) || _visibility.WasHiddenWithin(node, shard, gone.Node, HeldWithin);
        return mayHaveYielded && entry.Node != node && isAway ? null : gone;
    }

    private static bool IsKnown(SimulatedCluster cluster, SimulatedNode dead) =>
        cluster.Running.Any(node =>
            node.Monitor.Members.Any(member => member.State != MemberState.Removed && member.Node.Incarnation.ProcessId == dead.ProcessId)
        );
}
