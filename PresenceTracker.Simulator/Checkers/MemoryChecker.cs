namespace PresenceTracker.Simulator.Checkers;

/// <summary>Checks that the operation logs of each shard stay within their total size limit.</summary>
internal sealed class MemoryChecker : Checker
{
    public override string Rule => "memory is bounded";

    public override void TimePassed(SimulatedCluster cluster)
    {
        var max = cluster.Options.Replication.Set.OperationLogBytesMax;
        foreach (var node in cluster.Running)
        {
            foreach (var shard in node.Shards.Where(shard => shard.Core.Set.LogBytes > max))
            {
                throw Violation($"the logs of {shard.Name} of {node} take {shard.Core.Set.LogBytes} bytes; the limit is {max}");
            }
        }
    }
}
