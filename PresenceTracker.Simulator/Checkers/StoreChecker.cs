namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// In an idle cluster, each node has the same bans as its store. A node's heartbeat dates only keys that are online on it. If clocks are
/// right, every online key is dated by the heartbeat of a running node.
/// </summary>
internal sealed class StoreChecker : Checker
{
    public override string Rule => "the store agrees with the nodes";

    public override void IdleEnded(SimulatedCluster cluster)
    {
        foreach (var node in cluster.Running)
        {
            if (cluster.StoreOf(node) is not { } store)
                continue;
            if (!node.Bans.IsLoaded || !store.Bans.SequenceEqual(node.Bans.Published))
                throw Violation($"{node} has not loaded the bans, or has other bans than its store");

            var online = (
                from shard in node.Shards
                from topic in shard.View.Topics
                from presence in topic
                where presence.Node.Incarnation.ProcessId == node.ProcessId
                select presence.Key
            ).ToList();
            if (store.LastSeen.FirstOrDefault(row => row.Value.Node == node && !online.Contains(row.Key)).Key is { } stale)
                throw Violation($"{stale} has left {node}, but is stored as online there");
            if (
                cluster.Options.HasTrueWallClocks
                && online.Find(key => store.LastSeen.GetValueOrDefault(key).Node is not { IsAlive: true }) is { } undated
            )
                throw Violation($"{undated} is online on {node}, but is stored as {store.LastSeen.GetValueOrDefault(undated)}");
        }
    }
}
