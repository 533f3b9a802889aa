using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>The limits of the ban table.</summary>
internal sealed record BanOptions
{
    /// <summary>The memory for bans in force, beyond which this node rejects new bans. Default 32 MiB: about 100,000 bans.</summary>
    public int BytesMax { get; init; } = 32 * 1024 * 1024;

    /// <summary>
    /// The shortest time for which a ban or unban is kept. It may have to cancel a ban on the other side of a network partition, which
    /// this node has not seen yet. Default 1 day (our choice).
    /// </summary>
    public TimeSpan KeptFor { get; init; } = TimeSpan.FromDays(1);

    /// <summary>Whether the node has a store, from which the part receives <see cref="BanStoreInput"/>.</summary>
    public bool HasStore { get; init; }

    public PageLimits Pages { get; init; } = new();
}
