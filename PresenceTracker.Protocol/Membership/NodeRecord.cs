namespace PresenceTracker.Protocol.Membership;

/// <summary>The record in which a node describes itself to others.</summary>
/// <param name="Node">The address and the incarnation, which identifies one run of a process at that address.</param>
/// <param name="Refutation">
/// The incarnation number of the SWIM paper. It starts at 1. Only the node itself raises it, to show that it is alive after it was
/// suspected or removed. Precedence is (incarnation, refutation, state). Only a new incarnation supersedes an incarnation.
/// </param>
/// <param name="Epochs">The shards that are past epoch 0, in shard order. A shard begins a new epoch each time it crashes.</param>
internal sealed record NodeRecord(NodeId Node, ulong Refutation, ImmutableArray<ShardEpoch> Epochs)
{
    /// <summary>The node's <see cref="ReleaseNumber"/>.</summary>
    public uint Release { get; init; } = ReleaseNumber.Own;

    /// <summary>Whether the node has withdrawn its presences: see <see cref="MembershipInput.WithdrawalRequested"/>. Never reset.</summary>
    public bool HasWithdrawn { get; init; }

    /// <summary>Whether the node hands its leases over when it stops, and takes those of others.</summary>
    public bool HandsLeasesOver { get; init; }

    /// <summary>Returns the id under which the node's shard replicates its presences in its current epoch.</summary>
    public ReplicaId ReplicaOf(int shard) => new(Node, shard, EpochOf(shard).Epoch);

    /// <summary>Returns the shard's current epoch.</summary>
    public ShardEpoch EpochOf(int shard)
    {
        foreach (var epoch in Epochs)
        {
            if (epoch.Shard == shard)
                return epoch;
        }

        return new ShardEpoch(shard, 0, 0);
    }

    /// <summary>Returns a copy of the record with that epoch; null if the shard is already in that epoch or a later one.</summary>
    public NodeRecord? With(ShardEpoch epoch) =>
        EpochOf(epoch.Shard).Epoch >= epoch.Epoch
            ? null
            : this with
            {
                Epochs = [.. Epochs.Where(known => known.Shard != epoch.Shard).Append(epoch).OrderBy(known => known.Shard)],
            };
}

/// <summary>The current epoch of a shard that has crashed and restarted, and the point from which that epoch is complete.</summary>
/// <param name="Shard">The shard, from 0.</param>
/// <param name="Epoch">The current epoch; at least 1, because epoch 0 is implicit.</param>
/// <param name="CompleteAt">
/// The sequence number of the operation at which the new epoch has all local presences again. Peers show the old epoch until they have
/// applied all operations up to this one.
/// </param>
internal readonly record struct ShardEpoch(int Shard, int Epoch, ulong CompleteAt);
