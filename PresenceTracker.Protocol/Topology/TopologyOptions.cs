using PresenceTracker.Protocol.Broadcast;
using PresenceTracker.Protocol.Overlay;

namespace PresenceTracker.Protocol.Topology;

/// <summary>
/// Sets the cluster size above which nodes talk only to their neighbors, and the options of the overlay that they then form.
/// </summary>
internal sealed record TopologyOptions
{
    /// <summary>
    /// Above this many nodes, a node talks only to its neighbors in the overlay. Below four fifths of it, the node talks to all again. At
    /// least 2. Default 50 (our choice): 50 connections, and 50 messages per change, cost a node little, and a change takes one hop.
    /// </summary>
    public int FullMeshLimit { get; init; } = 50;

    /// <summary>
    /// How long a node must have had neighbors before it talks only to them. Default 2 s (our choice): by then the other nodes have seen
    /// the same cluster size and have neighbors too. Periodic gossip still updates the nodes that have no neighbors.
    /// </summary>
    public TimeSpan SettleTime { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a node that returned to the full mesh still forwards broadcasts for the nodes that have not. Default 1 min (our choice):
    /// far longer than the news of a leave takes to spread.
    /// </summary>
    public TimeSpan LeaveAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The options of HyParView, the protocol that chooses the neighbors.</summary>
    public OverlayOptions Overlay { get; init; } = new();

    /// <summary>The options of Plumtree, the protocol that broadcasts through the neighbors.</summary>
    public BroadcastOptions Broadcast { get; init; } = new();

    /// <exception cref="ArgumentOutOfRangeException">Names the first option that is out of its range.</exception>
    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(FullMeshLimit, 2);
        ArgumentOutOfRangeException.ThrowIfLessThan(SettleTime, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(LeaveAfter, TimeSpan.Zero);
    }

    /// <summary>Whether that many nodes, including this one, are too many for a full mesh.</summary>
    internal bool NeedsOverlay(int nodes) => nodes > FullMeshLimit;

    /// <summary>
    /// Whether that many nodes are few enough to need no overlay. Between the two bounds, each node takes part in the overlay but keeps its
    /// current mode, so that one restart does not make all nodes switch twice.
    /// </summary>
    internal bool CanLeaveOverlay(int nodes) => nodes * 5 < FullMeshLimit * 4;
}
