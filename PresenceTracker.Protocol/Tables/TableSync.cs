using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Tables;

/// <summary>
/// Replicates a table around a ring of the live nodes, which are ordered by address. A node sends its two neighbors every row that has
/// changed since their last acknowledgement, one page at a time. So a node's traffic follows the rate of change at any cluster size, an
/// idle table costs nothing, and a new neighbor gets the whole table.
/// </summary>
/// <remarks>
/// This is the anti-entropy algorithm with acknowledged delta intervals of Almeida, Shoker and Baquero, "Delta State Replicated Data
/// Types" (2018), §6. Deviation: the table itself is the log of deltas, so no peer can fall behind the log.
/// </remarks>
/// <param name="sizeOf">Returns an upper bound of the bytes that a row takes in a message.</param>
internal sealed class TableSync<TKey, TValue>(
    NodeId self,
    ReplicatedTable<TKey, TValue> table,
    PageLimits limits,
    Func<TKey, TValue, int> sizeOf,
    Func<TablePage<TKey, TValue>, TableMessage> wrap
)
    where TKey : notnull
    where TValue : IEquatable<TValue>
{
    // After this many retries the next node in the ring becomes a neighbor too, because only the link to this one may be broken.
    private const int RetriesBeforeDetour = 3;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<string, Peer> _peers = new(StringComparer.Ordinal);
    private Peer[] _neighbors = [];

    // Differs between the processes at one address, so that an acknowledgement for an earlier process matches no page of this one.
    private ulong _lastNumber = self.Incarnation.ProcessId >> 36;

    /// <summary>The other nodes that are not down.</summary>
    public IEnumerable<NodeId> LivePeers => _peers.Values.Where(peer => peer.IsLive).Select(peer => peer.Node);

    /// <summary>Whether each neighbor has sent this node its whole table.</summary>
    public bool HasNeighborsTables => Array.TrueForAll(_neighbors, peer => peer.HasSentLastPage);

    /// <summary>Whether any peer has sent this node its whole table.</summary>
    public bool HasAnyPeersTable => _peers.Values.Any(peer => peer.HasSentLastPage);

    /// <summary>False while the table has yet to be loaded. No page is then marked as the last, so that no peer relies on it.</summary>
    public bool IsComplete { get; set; } = true;

    /// <summary>Whether <see cref="SendChanges"/> has something to do.</summary>
    public bool HasUnsentChanges => Array.Exists(_neighbors, IsDue);

    public bool IsLive(NodeId node) => Find(node) is { IsLive: true };

    /// <summary>Whether all neighbors have acknowledged all changes up to that version of the table.</summary>
    public bool IsAcknowledged(ulong version) => Array.TrueForAll(_neighbors, peer => peer.Acknowledged >= version);

    /// <summary>Like <see cref="IsAcknowledged"/>, but without the neighbors that have not acknowledged a page for a second.</summary>
    public bool IsAcknowledgedOrOverdue(ulong version) =>
        Array.TrueForAll(_neighbors, peer => peer.Acknowledged >= version || peer.Retries > 0);

    /// <summary>Handles membership decisions, acknowledgements and this class's own timers.</summary>
    public void Receive(object message, IPartContext context)
    {
        switch (message)
        {
            case MembershipEffect effect when Apply(effect):
                FindNeighbors();
                SendChanges(context);
                break;
            case TableMessageReceived(var from, TableMessage.PageAck(var number)) when Find(from) is { } peer && peer.Awaits(number):
                var isLast = peer.Page!.IsLast;
                (peer.Acknowledged, peer.Page) = (peer.PageVersion, null);
                peer.HasAcknowledged = true;
                peer.HasWholeTable |= isLast;
                var hadDetour = peer.Retries >= RetriesBeforeDetour;
                peer.Retries = 0;
                if (hadDetour)
                    FindNeighbors();
                if (!isLast)
                    SendChanges(context);
                break;
            case PageRetryDue(var node, var number) when Find(node) is { } peer && peer.Awaits(number):
                Retry(peer, context);
                break;
            case MembershipEffect or TableMessageReceived or PageRetryDue:
                // Irrelevant to this table, late, or a stale timer.
                break;
            default:
                throw InvariantViolationException.UnknownMessage(this, message);
        }
    }

    /// <summary>Acknowledges a page if it is from a member and for this process.</summary>
    /// <returns>Whether it did. The caller must then merge the rows.</returns>
    public bool Accept(NodeId from, TablePage<TKey, TValue> page, IPartContext context)
    {
        if (page.To != self.Incarnation.ProcessId || Find(from) is not { } peer)
            return false;

        context.Execute(new SendTableMessage(peer.Node, new TableMessage.PageAck(page.Number)));

        // Two nodes admit each other at slightly different times, so the peer may have ignored our first page. Its own first page shows
        // that it knows this node now, so resend ours.
        if (!peer.HasSentPage && peer.Page is { } first)
            context.Execute(new SendTableMessage(peer.Node, wrap(first)));
        peer.HasSentPage = true;
        peer.HasSentLastPage |= page.IsLast;
        return true;
    }

    /// <summary>Sends the next page to each neighbor that has acknowledged the previous one.</summary>
    public void SendChanges(IPartContext context)
    {
        foreach (var peer in _neighbors)
        {
            if (!IsDue(peer))
                continue;

            var (page, version) = NextPage(peer);
            if (page.Rows.IsEmpty && peer.HasWholeTable)
            {
                peer.Acknowledged = version;
                continue;
            }

            (peer.Page, peer.PageVersion) = (page, version);
            Send(peer, context);
        }
    }

    /// <summary>
    /// Sends a row once to each live peer that is not a neighbor, so that it need not wait for up to N/2 hops. The ring repairs a loss.
    /// </summary>
    /// <remarks>This is the direct mail of Demers et al., "Epidemic Algorithms for Replicated Database Maintenance" (1987), §1.2.</remarks>
    public void Announce(TKey key, TValue value, IPartContext context)
    {
        foreach (var peer in _peers.Values.Where(peer => peer.IsLive && !_neighbors.Contains(peer)))
        {
            var page = new TablePage<TKey, TValue>(peer.Node.Incarnation.ProcessId, ++_lastNumber, [new(key, value)], IsLast: false);
            context.Execute(new SendTableMessage(peer.Node, wrap(page)));
        }
    }

    // An incomplete table sends a first page too, even an empty one, because it makes the peer resend its own: see Accept.
    private bool IsDue(Peer peer) =>
        peer.Page is null && (!peer.HasAcknowledged || (IsComplete && !peer.HasWholeTable) || peer.Acknowledged < table.Version);

    private (TablePage<TKey, TValue> Page, ulong Version) NextPage(Peer peer)
    {
        var to = peer.Node.Incarnation.ProcessId;
        var rows = ImmutableArray.CreateBuilder<KeyValuePair<TKey, TValue>>();
        var (bytes, version) = (0, table.Version);
        foreach (var row in table.After(peer.Acknowledged).Where(row => row.Source != to))
        {
            bytes += sizeOf(row.Key, row.Value);
            if (rows.Count == limits.RowsMax || (rows.Count > 0 && bytes > PageLimits.BytesMax))
            {
                version = row.Version - 1;
                break;
            }

            rows.Add(new(row.Key, row.Value));
        }

        var isLast = IsComplete && version == table.Version;
        return (new TablePage<TKey, TValue>(to, ++_lastNumber, rows.DrainToImmutable(), isLast), version);
    }

    private void Retry(Peer peer, IPartContext context)
    {
        if (!_neighbors.Contains(peer))
        {
            (peer.Page, peer.Retries) = (null, 0);
            return;
        }

        Send(peer, context);
        if (++peer.Retries != RetriesBeforeDetour)
            return;

        FindNeighbors();
        SendChanges(context);
    }

    private void Send(Peer peer, IPartContext context)
    {
        context.Execute(new SendTableMessage(peer.Node, wrap(peer.Page!)));
        context.Schedule(new PageRetryDue(peer.Node, peer.Page!.Number), RetryAfter);
    }

    /// <returns>Whether the ring may have changed.</returns>
    private bool Apply(MembershipEffect effect)
    {
        switch (effect)
        {
            case MembershipEffect.NodeUp(var record):
                _peers[record.Node.Address] = new Peer(record.Node);
                return true;
            case MembershipEffect.NodeReturned(var record) when Find(record.Node) is { } peer:
                peer.IsLive = true;
                return true;
            case MembershipEffect.NodeRenamed(var old, var record) when Find(old) is { } peer:
                peer.Node = record.Node;
                return false;
            case MembershipEffect.NodeDown(var node) when Find(node) is { } peer:
                peer.IsLive = false;
                return true;
            case MembershipEffect.NodeRemoved(var node, _) when Find(node) is not null:
                return _peers.Remove(node.Address);
            default:
                return false;
        }
    }

    private void FindNeighbors()
    {
        var ring = _peers.Values.Where(peer => peer.IsLive).ToList();
        var next = Math.Max(0, ring.FindIndex(peer => string.CompareOrdinal(peer.Node.Address, self.Address) > 0));
        List<Peer> clockwise = [.. ring[next..], .. ring[..next]];
        _neighbors = [.. UpToFirstResponsive(clockwise).Union(UpToFirstResponsive(Enumerable.Reverse(clockwise)))];

        static IEnumerable<Peer> UpToFirstResponsive(IEnumerable<Peer> peers) =>
            peers.Take(peers.TakeWhile(peer => peer.Retries >= RetriesBeforeDetour).Count() + 1);
    }

    // Compares the process, because a node keeps its table when its id changes to a higher incarnation.
    private Peer? Find(NodeId node) =>
        _peers.TryGetValue(node.Address, out var peer) && peer.Node.Incarnation.ProcessId == node.Incarnation.ProcessId ? peer : null;

    private sealed class Peer(NodeId node)
    {
        public NodeId Node { get; set; } = node;

        public bool IsLive { get; set; } = true;

        /// <summary>The version of this node's table up to which the peer has every change.</summary>
        public ulong Acknowledged { get; set; }

        /// <summary>The page that waits for its acknowledgement, if any.</summary>
        public TablePage<TKey, TValue>? Page { get; set; }

        public ulong PageVersion { get; set; }

        public int Retries { get; set; }

        public bool HasAcknowledged { get; set; }

        /// <summary>Whether the peer has acknowledged a last page. Until then it gets a page even if the table is empty.</summary>
        public bool HasWholeTable { get; set; }

        /// <summary>Whether this node has received any page from the peer.</summary>
        public bool HasSentPage { get; set; }

        public bool HasSentLastPage { get; set; }

        public bool Awaits(ulong number) => Page?.Number == number;
    }
}

/// <summary>The timer that resends a page. It is not generic, so that Akka's message verification finds its serializer.</summary>
internal sealed record PageRetryDue(NodeId Peer, ulong Number);
