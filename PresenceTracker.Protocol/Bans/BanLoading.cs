using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Decides when every reader of a starting node has the bans. A node with a store needs them from its store or from a peer. Every node
/// waits for its neighbors' tables, because its own store may be too old to know that a ban was lifted. It then waits until the bans topic
/// lists them.
/// </summary>
internal sealed class BanLoading(TableSync<BanKey, BanValue> sync, BanListing listing)
{
    // For each wait, because a neighbor may be unreachable, and the bans topic may have no room.
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(5);

    private bool _hasStoreFailed;
    private bool _isTransferOverdue;
    private bool _isLoaded;

    // The bans that the bans topic does not list yet; null until the table is complete.
    private Queue<BanKey>? _unlisted;

    /// <summary>Whether this node has received its peers' presences.</summary>
    public bool IsSynced { get; private set; }

    /// <summary>Call this after the part has handled the message.</summary>
    /// <param name="now">The wall clock in UTC ticks.</param>
    public void Observe(object message, long now, IPartContext context)
    {
        if (_isLoaded || (_unlisted is null && !HasTable(message, context)))
            return;

        var isFirst = _unlisted is null;
        _unlisted ??= new(listing.Differing);
        while (_unlisted.TryPeek(out var key) && !listing.IsMissing(key, now))
            _unlisted.Dequeue();

        _isLoaded = _unlisted.Count == 0 || message is ListingOverdue;
        if (_isLoaded)
        {
            _unlisted = null;
            context.Execute(new BansLoaded());
        }
        else if (isFirst)
        {
            // Without peers, no lease can be on its way, so there is no reason to wait for the next repair.
            if (!sync.LivePeers.Any())
                listing.Repair(now, context);
            context.Schedule(new ListingOverdue(), StepTimeout);
        }
    }

    private bool HasTable(object message, IPartContext context)
    {
        if (message is Gossip.GossipEffect.BecameSynced)
        {
            IsSynced = true;
            context.Schedule(new TransferOverdue(), StepTimeout);
        }

        _hasStoreFailed |= message is BanStoreInput.Unavailable;
        _isTransferOverdue |= message is TransferOverdue;
        sync.IsComplete |= message is BanStoreInput.Read || (_hasStoreFailed && sync.HasAnyPeersTable);
        return sync.IsComplete && IsSynced && (sync.HasNeighborsTables || _isTransferOverdue);
    }

    public sealed record TransferOverdue;

    public sealed record ListingOverdue;
}
