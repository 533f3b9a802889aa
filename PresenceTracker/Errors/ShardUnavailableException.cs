namespace PresenceTracker.Errors;

/// <summary>Thrown when the topic's shard crashed during a call, or is permanently down after three crashes in ten seconds.</summary>
/// <remarks>
/// After a crash, the call may or may not have been applied; read the topic to find out. If the shard is permanently down, the call was not
/// applied, except for any part of it in other shards.
/// </remarks>
public sealed class ShardUnavailableException(int shard, Exception? cause)
    : PresenceException($"shard {shard} is not available: {cause?.Message ?? "it is down after repeated crashes"}", cause)
{
    /// <summary>The index of the unavailable shard.</summary>
    public int Shard { get; } = shard;

    /// <summary>Whether the shard is permanently down. If false, the shard restarts and you can retry the call.</summary>
    public bool IsForGood => InnerException is null;

    private protected override PresenceErrorCode DefaultCode => PresenceErrorCode.Unavailable;
}
