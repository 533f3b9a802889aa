using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Leases;

/// <summary>Runs a caller's <see cref="WriteStep.CatchUp"/>. <see cref="LeasesPart"/> sends it to each shard of the step.</summary>
/// <param name="completed">Called once, when all those shards have completed it.</param>
internal sealed class CatchUpRequest(WriteStep.CatchUp step, Action completed)
{
    private int _pendingShards;

    public WriteStep.CatchUp Step { get; } = step;

    /// <summary>How long a shard waits for its peers.</summary>
    public TimeSpan WaitMax { get; private set; }

    /// <param name="shardCount">0 if the shards have not started.</param>
    public void Begin(int shardCount, TimeSpan waitMax, IPartContext context)
    {
        var ofTopics = shardCount == 0 ? [] : Step.Topics?.Select(topic => StableHash.ShardOf(topic, shardCount)).Distinct();
        var shards = (ofTopics ?? Enumerable.Range(0, shardCount)).ToList();
        (_pendingShards, WaitMax) = (shards.Count, waitMax);
        shards.ForEach(shard => context.Tell(Part.Shard0 + shard, this));
        if (shards.Count == 0)
            completed();
    }

    /// <summary>Called by a shard.</summary>
    /// <param name="behind">The peers that it has not caught up with.</param>
    public void Complete(List<NodeId> behind, IPartContext context) => context.Tell(Part.Leases, new ShardCompleted(this, behind));

    public void OnShardCompleted(List<NodeId> behind)
    {
        Step.Behind.UnionWith(behind);
        if (--_pendingShards == 0)
            completed();
    }

    internal sealed record ShardCompleted(CatchUpRequest Request, List<NodeId> Behind);
}
