namespace PresenceTracker;

/// <summary>
/// The result of removing or refreshing presences across the cluster: how many were affected, and which nodes did not respond.
/// </summary>
/// <param name="Count">The number of presences that were removed or refreshed. A lease counts once for each node that held it.</param>
/// <param name="Unanswered">
/// For a removal by key or owner, or a kick, the nodes that have yet to apply it, including those that are down. They do so when they
/// return, so you need not repeat the call. For a call with specific presences, the nodes that hold some of them but did not respond within
/// 1 second, possibly including this node. Those presences may stay listed.
/// </param>
public sealed record HoldersResult(int Count, IReadOnlyList<NodeId> Unanswered)
{
    public override string ToString() =>
        $"{nameof(HoldersResult)} {{ Count = {Count}, Unanswered = [{string.Join(", ", Unanswered.Select(node => node.Address))}] }}";
}
