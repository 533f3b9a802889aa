namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Tracks the replica id (node, shard and epoch) under which a shard writes its presences, and whether the shard may restart. This state
/// lives outside the shard and survives its crashes, so no epoch is used twice.
/// </summary>
/// <remarks>An epoch is one run of a shard. A shard that crashes restarts in the next epoch.</remarks>
internal sealed class ShardIdentity(NodeId node, int shard)
{
    // Three crashes in ten seconds mean that the error is not transient. Another restart would only hide it.
    private const int CrashesMax = 2;
    private static readonly TimeSpan CrashesWithin = TimeSpan.FromSeconds(10);

    private readonly Queue<MonotonicTime> _crashes = [];
    private int _nextEpoch;

    public int Shard { get; } = shard;

    /// <summary>The node's identity as of the next epoch.</summary>
    public NodeId Node { get; set; } = node;

    /// <summary>Whether the shard has crashed too often to restart.</summary>
    public bool IsDown { get; private set; }

    /// <summary>Begins the next epoch and returns its replica.</summary>
    public ReplicaId BeginEpoch() => new(Node, Shard, _nextEpoch++);

    /// <summary>The third crash within 10 s leaves the shard down.</summary>
    public void Crashed(MonotonicTime now)
    {
        while (_crashes.TryPeek(out var oldest) && now - oldest > CrashesWithin)
        {
            _crashes.Dequeue();
        }

        _crashes.Enqueue(now);
        IsDown |= _crashes.Count > CrashesMax;
    }
}
