namespace PresenceTracker.Protocol.Membership;

/// <summary>Holds the record with which this node describes itself to the cluster, and detects a rival process at its address.</summary>
/// <remarks>
/// The record has three kinds of rising numbers. The incarnation counter orders the processes that have run at one address; a node raises
/// it above any rival's. The refutation is raised to disprove a suspicion that the node is dead. An epoch numbers the runs of one shard.
/// </remarks>
internal sealed class LocalIncarnation(NodeId self, bool handsLeasesOver)
{
    // A dead rival forces one raise of our counter. One that outbids us this often within the window is alive, and this node must stop.
    private const int ForcedRaisesMax = 3;

    private const int RememberedRaisesMax = 32;
    private static readonly TimeSpan ForcedRaisesWindow = TimeSpan.FromMinutes(1);

    private readonly Queue<(ulong ProcessId, MonotonicTime At)> _forcedRaises = [];

    // The refutation starts at 1, because 0 has a special meaning in removal notices.
    public NodeRecord Record { get; private set; } = new(self, 1, []) { HandsLeasesOver = handsLeasesOver };

    public NodeId Node => Record.Node;

    public string Address => Record.Node.Address;

    /// <summary>Whether the initial contact with the seeds is over, so that the shards may use this identity.</summary>
    public bool IsConfirmed { get; set; }

    public void RaiseCounterAbove(ulong counter) =>
        Record = Record with { Node = Node with { Incarnation = Node.Incarnation with { Counter = counter + 1 } } };

    public void RefuteAbove(ulong refutation) => Record = Record with { Refutation = refutation + 1 };

    public void Withdraw() => Record = Record with { HasWithdrawn = true };

    public bool RaiseEpoch(ShardEpoch epoch)
    {
        if (Record.With(epoch) is not { } raised)
            return false;
        Record = raised;
        return true;
    }

    /// <summary>Counts a raise that the given process forces on this node. Returns true if that process has forced too many.</summary>
    public bool RecordForcedRaise(ulong processId, MonotonicTime now)
    {
        while (
            _forcedRaises.TryPeek(out var oldest) && (now - oldest.At > ForcedRaisesWindow || _forcedRaises.Count >= RememberedRaisesMax)
        )
        {
            _forcedRaises.Dequeue();
        }

        _forcedRaises.Enqueue((processId, now));
        return _forcedRaises.Count(raise => raise.ProcessId == processId) >= ForcedRaisesMax;
    }
}
