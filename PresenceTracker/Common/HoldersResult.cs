namespace PresenceTracker;

/// <summary>
/// The result of removing or refreshing presences across the cluster: how many were affected, and which nodes did not respond.
/// </summary>
/// <param name="Count">The number of presences that were removed or refreshed.</param>
/// <param name="Unanswered">
/// The nodes that hold matching presences but did not respond within 1 second, possibly including this node. Such a node is down, or has a
/// shard that is down. Its presences may stay listed. If a removal by key or owner has ended nothing, it also names the nodes that it has
/// waited for in vain.
/// </param>
public sealed record HoldersResult(int Count, IReadOnlyList<NodeId> Unanswered);
