using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Decides when a starting node has loaded the bans, and reports that once, with <c>BansLoaded</c>. Step 1 waits for the replicated ban
/// table. A node with a store (a database) needs it from there or, if that fails, from a peer. Every node also waits for its neighbors'
/// tables, because its store may predate an unban. Step 2 waits until the bans topic, which applications read, has an entry for each ban.
/// </summary>
internal sealed class BanLoading(TableSync<BanKey, BanValue> sync, BanListing listing)
{
    // Ends the wait for the neighbors, which may be unreachable (TransferOverdue), and for the topic, which may be full (ListingOverdue).
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(5);

    private bool _hasStoreFailed;
    private bool _isTransferOverdue;
    private bool _isLoaded;

    // The bans that the bans topic does not list yet; null until the table is complete.
    private Queue<BanKey>? _unlisted;

    /// <summary>Whether this node has received its peers' presences.</summary>
    public bool IsSynced { get; private set; }

    /// <summary>Sees each message of <c>BansPart</c>, including the two timeouts, after that class has handled it.</summary>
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
            // Repair writes the missing entries. It is normally delayed in case they are on their way from a peer, but there is none.
            if (!sync.LivePeers.Any())
                listing.Repair(now);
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
