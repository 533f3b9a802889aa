namespace PresenceTracker;

/// <summary>The status of a node, as seen from this node.</summary>
/// <param name="Contexts">The number of the node's operations that this node has applied, for each shard.</param>
/// <param name="Lag">
/// The number of the node's operations that this node knows of but has not applied yet. Zero for this node and for a node that is down. The
/// value is at most one second old.
/// </param>
/// <param name="PresenceCount">
/// The number of the node's presences that are listed here, including any still listed from an earlier process at its address.
/// </param>
/// <param name="Sent">The traffic sent to the node; zero for this node.</param>
/// <param name="Received">The traffic received from the node; zero for this node.</param>
public sealed record NodeStatus(
    NodeId Node,
    bool IsSelf,
    NodeState State,
    ImmutableArray<ulong> Contexts,
    ulong Lag,
    long PresenceCount,
    NodeTraffic Sent,
    NodeTraffic Received
)
{
    /// <summary>
    /// Whether Akka.Remote has quarantined the connection to the node, so that the two nodes cannot communicate until one of them restarts.
    /// Always false in an actor system that only runs the tracker, because the tracker sends none of the Akka.NET system messages whose
    /// loss causes a quarantine.
    /// </summary>
    public bool IsQuarantined { get; init; }

    /// <summary>
    /// Whether the remote node has not responded to the local node for 5 seconds although it is not down, typically because only the
    /// network between these two nodes is broken. Messages between them are dropped. Presences still replicate through the other nodes.
    /// </summary>
    public bool IsLinkBroken { get; init; }

    /// <summary>
    /// Whether the node last reported that work keeps waiting for its thread pool, or that its heap is nearly full. It then publishes
    /// frequent meta updates less often, or rejects new clients. Its log has the cause. False for a node that is down.
    /// </summary>
    public bool IsOverloaded { get; init; }

    /// <summary>The last memory usage that the node reported, in bytes. Null if it has not reported any.</summary>
    public long? MemoryBytes { get; init; }
}

/// <summary>The state of a node, according to this node's failure detector.</summary>
public enum NodeState
{
    /// <summary>The node is reachable. Its presences are listed.</summary>
    Up = MemberState.Up,

    /// <summary>The node has missed a probe and may have failed. Its presences are still listed.</summary>
    Suspect = MemberState.Suspect,

    /// <summary>The node has been unreachable for too long. Its presences are hidden, but kept in case it returns.</summary>
    Down = MemberState.Down,
}

/// <summary>The traffic in one direction between this node and another, since that node was last added to the member list.</summary>
/// <param name="Messages">The number of gossip, membership and lease messages.</param>
/// <param name="Bytes">Their encoded size, excluding Akka.Remote and TCP overhead.</param>
public readonly record struct NodeTraffic(long Messages, long Bytes);
