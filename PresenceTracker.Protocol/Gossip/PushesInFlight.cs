using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Knows which missing changes are already on their way, so that the node does not pull them. Under steady writes, every digest names
/// changes that wait in a shard's mailbox, or that have reached a third node first.
/// </summary>
/// <remarks>
/// A digest from the writer itself is conclusive: messages between two nodes stay in order, so all of its earlier pushes have arrived or
/// are lost.
/// </remarks>
internal sealed class PushesInFlight
{
    /// <summary>
    /// How long after a push more are expected. It delays the repair after a writer's link has failed, so together with the second between
    /// two routine digests it must stay below the 2 s in docs/reference/timeouts.md.
    /// </summary>
    public static readonly TimeSpan ExpectedFor = TimeSpan.FromMilliseconds(500);

    private readonly SortedList<ReplicaId, (ulong To, MonotonicTime At)> _latest = [];
    private MonotonicTime? _lastPushAt;

    /// <summary>Whether this node has just sent or received a push, which explains why its digest differs from a peer's.</summary>
    public bool ExplainsDifference(MonotonicTime now) => now - _lastPushAt < ExpectedFor;

    public void OnSent(MonotonicTime now) => _lastPushAt = now;

    /// <summary>Call this when a push is passed to its shard.</summary>
    /// <param name="applied">The context that the shard has reported.</param>
    public void OnReceived(ReplicaChanges delta, ulong applied, MonotonicTime now)
    {
        _lastPushAt = now;
        if (delta.From <= applied || (_latest.TryGetValue(delta.Replica, out var latest) && delta.From == latest.To))
            _latest[delta.Replica] = (delta.To, now);
        else
            _latest.Remove(delta.Replica); // After a gap, pushes alone cannot bring this node up to date.
    }

    /// <summary>Whether pushes will bring this node to the context that a peer has reported.</summary>
    /// <param name="writer">The replica's node; null if it is no peer.</param>
    public bool Covers(ReplicaId replica, ulong context, Peer reporter, Peer? writer, MonotonicTime now)
    {
        if (!_latest.TryGetValue(replica, out var latest) || now - latest.At >= ExpectedFor)
            return false;

        // A writer that does not acknowledge our pushes probably misses our acknowledgements too, and has stopped pushing.
        return context <= latest.To || (reporter != writer && writer is { IsSuspect: false } && !writer.Window.IsBlocked(now));
    }

    /// <summary>Call this when a shard has dropped the replica, or has found a gap in it.</summary>
    public void Forget(ReplicaId replica) => _latest.Remove(replica);
}
