namespace PresenceTracker;

/// <summary>
/// The result of removing or refreshing presences across the cluster: how many were affected, and which nodes did not respond.
/// </summary>
/// <param name="Count">The number of presences that were removed or refreshed. A lease counts once for each node that held it.</param>
/// <param name="Unanswered">
/// The nodes that have yet to apply the call, including those that are down. They apply a removal, a kick or a reauthorization when they
/// return, so you need not repeat it. For a call with specific presences, only the nodes that hold some of them are named.
/// </param>
public sealed record HoldersResult(int Count, IReadOnlyList<NodeId> Unanswered)
{
    public override string ToString() =>
        $"{nameof(HoldersResult)} {{ Count = {Count}, Unanswered = [{string.Join(", ", Unanswered.Select(node => node.Address))}] }}";
}
