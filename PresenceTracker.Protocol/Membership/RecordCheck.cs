namespace PresenceTracker.Protocol.Membership;

/// <summary>Checks that the node ids, node descriptions (records) and membership updates that peers send are well formed.</summary>
internal static class RecordCheck
{
    public const int ShardsMax = 256;

    /// <summary>
    /// The limit for the start counter in a node id. A counter begins at the Unix time in seconds and rises in small steps, so it never
    /// reaches the limit. The limit is far enough below the largest number that a higher counter always exists.
    /// </summary>
    public const ulong CounterMax = long.MaxValue;

    /// <summary>A suspected node raises its refutation number to show that it is alive. This leaves room, whatever a peer sends.</summary>
    public const ulong RefutationMax = long.MaxValue;

    public static bool IsValidNode(NodeId node) => NodeAddress.IsValid(node.Address) && node.Incarnation.Counter < CounterMax;

    public static bool IsValidRecord(NodeRecord record, int shardCount) =>
        IsValidNode(record.Node) && record.Refutation < RefutationMax && AreValidEpochs(record.Epochs, shardCount);

    public static bool AreValidUpdates(ImmutableArray<MemberUpdate> updates) =>
        !updates.IsDefault && updates.Length <= MembershipOptions.UpdatesPerMessageMax && updates.All(IsValidUpdate);

    // An epoch counts the crashes of a shard. A record lists only the shards that are past epoch 0, in ascending order.
    public static bool IsValidEpoch(ShardEpoch epoch, int shardCount) => epoch.Shard >= 0 && epoch.Shard < shardCount && epoch.Epoch >= 1;

    private static bool IsValidUpdate(MemberUpdate update) =>
        (update.Kind == UpdateKind.Suspect ? NodeAddress.IsValid(update.Accuser) : update.Accuser is null)
        && IsValidNode(update.Node)
        && update.Refutation < RefutationMax;

    private static bool AreValidEpochs(ImmutableArray<ShardEpoch> epochs, int shardCount)
    {
        if (epochs.IsDefault || epochs.Length > shardCount)
            return false;
        var last = -1;
        foreach (var epoch in epochs)
        {
            if (!IsValidEpoch(epoch, shardCount) || epoch.Shard <= last)
                return false;
            last = epoch.Shard;
        }

        return true;
    }
}
