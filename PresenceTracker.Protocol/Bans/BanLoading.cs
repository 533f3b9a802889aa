using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Decides when a starting node has loaded the bans, and reports that once, with <c>BansLoaded</c>. A node with a store (a database) needs
/// the table from there or, if that fails, from a peer. Every node also waits for its neighbors' tables, because its store may predate an
/// unban.
/// </summary>
internal sealed class BanLoading(TableSync<BanKey, BanValue> sync)
{
    // Ends the wait for the neighbors, which may be unreachable.
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(5);

    private bool _isSynced;
    private bool _hasStoreFailed;
    private bool _isTransferOverdue;
    private bool _isLoaded;

    /// <summary>Sees each message of <c>BansPart</c>, including the timeout, after that class has handled it.</summary>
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
        _isTransferOverdue |= message is TransferOverdue;
        sync.IsComplete |= message is BanStoreInput.Read || (_hasStoreFailed && sync.HasAnyPeersTable);
        var hasWaitedForNeighbors = sync.HasNeighborsTables || _isTransferOverdue;
        _isLoaded = sync.IsComplete && _isSynced && hasWaitedForNeighbors;
        if (_isLoaded)
            context.Execute(new BansLoaded());
    }

    public sealed record TransferOverdue;
}
