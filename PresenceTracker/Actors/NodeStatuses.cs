using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>Builds the status of each node from the published views. Runs on the caller's thread, without a lock.</summary>
/// <remarks>
/// A replica is one shard of one node. Its context is the number of its operations that this node has applied. See "Terms" in
/// docs/internals/protocol.md.
/// </remarks>
internal static class NodeStatuses
{
    private const long BytesPerMib = 1024 * 1024;

    /// <summary>How many presences the node itself holds.</summary>
    public static long OwnPresenceCount(NodeRuntime runtime) =>
        runtime
            .Views.Concat(runtime.ViewPairs.Select(pair => pair.Invisible))
            .Sum(view => (long)view.PresencesOf(runtime.StartedAs.Address));

    /// <summary>Returns the status of every known node, starting with this one. O(nodes × shards).</summary>
    public static IReadOnlyList<NodeStatus> Of(NodeRuntime runtime)
    {
        // A node can have several contexts in a shard: a restarted shard counts as a new replica, and the old one remains for a while.
        var contexts = runtime.Views.Select(view => view.Contexts.ToLookup(context => context.Key.Node, context => context.Value)).ToList();
        var lags = runtime.Gossip.Peers.ToDictionary(peer => peer.Peer, peer => peer.Lag);
        var self = runtime.Directory.Self;
        var quarantined = runtime.Quarantines.Processes;
        return
        [
            StatusOf(self, NodeState.Up, isSelf: true),
            .. runtime.Directory.Nodes.Select(node => StatusOf(node.Record.Node, (NodeState)node.State, isSelf: false)),
        ];

        NodeStatus StatusOf(NodeId node, NodeState state, bool isSelf)
        {
            var traffic = isSelf ? new PeerTraffic() : runtime.Traffic.Of(node.Address);
            return new NodeStatus(
                node,
                isSelf,
                state,
                [.. contexts.Select(ofShard => ofShard[node].DefaultIfEmpty().Max())],
                lags.GetValueOrDefault(node),
                runtime.Views.Sum(view => (long)view.PresencesOf(node.Address)),
                traffic.Sent,
                traffic.Received
            )
            {
                IsQuarantined = quarantined.TryGetValue(node.Address, out var process) && process == node.Incarnation.ProcessId,
                IsLinkBroken = runtime.Messages.BrokenLinks.Contains(node),
                IsOverloaded = isSelf ? runtime.Load.Latest.IsOverloaded : traffic.IsOverloaded && state != NodeState.Down,
                MemoryBytes =
                    isSelf ? Environment.WorkingSet
                    : traffic.MemoryMib == 0 ? null
                    : traffic.MemoryMib * BytesPerMib,
            };
        }
    }
}
