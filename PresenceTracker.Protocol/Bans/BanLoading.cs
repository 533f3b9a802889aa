using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Decides when a node with a store knows the bans. It needs them from its store or from a peer. It also waits for its neighbors' tables,
/// because its own store may be too old to know that a ban was lifted.
/// </summary>
internal sealed class BanLoading(TableSync<BanKey, BanValue> sync)
{
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(5);

    private bool _hasStoreFailed;
    private bool _isSynced;
    private bool _isOverdue;
    private bool _isLoaded;

    /// <summary>Call this after the part has handled the message.</summary>
    public void Observe(object message, IPartContext context)
    {
        if (_isLoaded)
            return;

        if (message is Gossip.GossipEffect.BecameSynced)
        {
            _isSynced = true;
            context.Schedule(new TransferOverdue(), TransferTimeout);
        }

        _hasStoreFailed |= message is BanStoreInput.Unavailable;
        _isOverdue |= message is TransferOverdue;
        sync.IsComplete |= message is BanStoreInput.Read || (_hasStoreFailed && sync.HasAnyPeersTable);
        _isLoaded = sync.IsComplete && _isSynced && (sync.HasNeighborsTables || _isOverdue);
        if (_isLoaded)
            context.Execute(new BansLoaded());
    }

    public sealed record TransferOverdue;
}
