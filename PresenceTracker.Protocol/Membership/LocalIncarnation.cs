namespace PresenceTracker.Protocol.Membership;

/// <summary>This node itself: its identity, refutation and epochs, and how often another process has made it raise its counter.</summary>
/// <remarks>
/// The counter orders the runs of processes at one address. The refutation is a number that the node raises to show that it is alive. An
/// epoch is one run of a shard, until the shard crashes.
/// </remarks>
internal sealed class LocalIncarnation(NodeId self)
{
    // A dead process cannot answer a raise with a higher counter. So a process that does this repeatedly within a minute is alive at our
    // address.
    private const int ForcedRaisesMax = 3;

    private const int RememberedRaisesMax = 32;
    private static readonly TimeSpan ForcedRaisesWindow = TimeSpan.FromMinutes(1);

    private readonly Queue<(ulong ProcessId, MonotonicTime At)> _forcedRaises = [];

    // Refutations start at 1. That reserves 0 for a removal notice that names a newer, live incarnation instead of a removed one.
    public NodeRecord Record { get; private set; } =
        new(self, 1, [])
        {
            TakesMessages = true,
            ReplicatesTables = true,
            StoresInvisible = true,
            EndsStreams = true,
        };

    public NodeId Node => Record.Node;

    public string Address => Record.Node.Address;

    /// <summary>Whether the initial contact with the seeds is over, so that the shards may use this identity.</summary>
    public bool IsConfirmed { get; set; }

    public void RaiseCounterAbove(ulong counter) =>
        Record = Record with { Node = Node with { Incarnation = Node.Incarnation with { Counter = counter + 1 } } };

    public void RefuteAbove(ulong refutation) => Record = Record with { Refutation = refutation + 1 };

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
