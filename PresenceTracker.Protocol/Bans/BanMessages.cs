namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// A request to ban or unban a key. This file has the messages of <see cref="BansPart"/>, the state machine that replicates the ban table.
/// Requests and store reads are its inputs; the "effects" are outputs that its actor executes. It answers each request exactly once.
/// </summary>
/// <param name="until">When the ban ends, in UTC ticks; 0 for an unban.</param>
internal abstract class BanRequest(BanKey key, long until, string reason) : IPartMessage
{
    public BanKey Key { get; } = key;

    public long Until { get; } = until;

    public string Reason { get; } = reason;

    /// <summary>
    /// Called when the change is in force on this node, and the peers that it replicates bans to have acknowledged it or timed out.
    /// </summary>
    public abstract void Complete();

    /// <summary>The ban table is full. Nothing has changed.</summary>
    public abstract void Reject();
}

/// <summary>The effect that passes a changed row of the table (the latest ban or unban of one key and topic) to readers.</summary>
/// <param name="Value"><see cref="BanValue.None"/> if the row was removed.</param>
internal sealed record BanPublished(BanKey Key, BanValue Value);

/// <summary>The effect that counts, in a metric, a ban for which the table has no room.</summary>
internal sealed record BanRejected;

/// <summary>An input from the node's store, the database in which bans survive a restart.</summary>
internal closed record BanStoreInput : IPartMessage
{
    private BanStoreInput() { }

    /// <summary>Rows to merge into the table. The first such input has all that the store holds.</summary>
    public sealed record Read(ImmutableArray<KeyValuePair<BanKey, BanValue>> Rows) : BanStoreInput;

    /// <summary>The store cannot be read for now.</summary>
    public sealed record Unavailable : BanStoreInput;
}

/// <summary>The effect that ends the initial load of bans. The node can then disconnect banned users and become ready.</summary>
internal sealed record BansLoaded;
