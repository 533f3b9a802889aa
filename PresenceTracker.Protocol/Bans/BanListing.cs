using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Keeps the bans topic, which applications read, in step with the ban table. The table is the source of truth. Each ban in force is listed
/// as a lease, which belongs to the node that wrote it. Another node takes it over by writing a lease with the same id.
/// </summary>
/// <remarks>
/// <para>The table and the topic replicate separately, so they can differ. Two rules fix that:</para>
/// <list type="number">
/// <item>A lease is <em>stale</em> if it shows an earlier ban. Its own node corrects or ends it at once.</item>
/// <item>A lease is <em>missing</em> if none shows the ban in force. One node, chosen by the user's key, writes it in a repair.</item>
/// </list>
/// <para>Writes are only queued, until <see cref="TakeWrites"/>. Each <c>now</c> is the wall clock in UTC ticks.</para>
/// </remarks>
/// <param name="sync">Knows the live nodes.</param>
/// <param name="nextRef">Returns a unique version id for a new lease.</param>
internal sealed class BanListing(NodeId self, BanTable table, TableSync<BanKey, BanValue> sync, Func<string> nextRef)
{
    private readonly SortedSet<BanKey> _differing = [];
    private readonly List<WriteOperation> _writes = [];

    /// <summary>The listed leases. The caller updates this whenever the topic changes.</summary>
    public TopicView View { get; set; } = TopicView.Empty(BanLease.Topic);

    /// <summary>The keys whose leases may differ from the table.</summary>
    public IReadOnlyCollection<BanKey> Differing => _differing;

    // A lease lasts at least a second, so a ban that ends sooner is not listed again.
    public bool IsMissing(BanKey key, long now) =>
        table[key].Until > now + TimeSpan.TicksPerSecond && !LeasesOf(key).Any(lease => lease.Matches(table[key]));

    /// <summary>Lists or unlists a ban that a moderator on this node has just written to the table.</summary>
    /// <param name="listed">The key's leases as the caller saw them. <see cref="View"/> may not show this node's last write yet.</param>
    public void OnLocalDecision(BanKey key, KeyPresences listed, long now)
    {
        WriteLease(key, now);
        EndApplicationLeases(BanLease.Of(key, listed).Where(lease => IsStale(lease) && IsOwn(lease)));
        _differing.Add(key);
    }

    /// <summary>Compares the key's row in the table with its leases, after either has changed.</summary>
    public void OnChanged(BanKey key, long now)
    {
        if (Reconcile(key, writesMissing: false, now))
            _differing.Add(key);
    }

    /// <summary>Checks the differing keys again, and writes the missing leases for which this node is chosen.</summary>
    public void Repair(long now)
    {
        NodeId[] nodes = [self, .. sync.StayingPeers];
        foreach (var key in _differing.ToList())
        {
            if (!Reconcile(key, writesMissing: ActingNode.Choose(nodes, key.Key) == self, now))
                _differing.Remove(key);
        }
    }

    /// <summary>Removes and returns the queued writes. The caller must apply them to the topic, in this order.</summary>
    public ImmutableArray<WriteOperation> TakeWrites()
    {
        ImmutableArray<WriteOperation> writes = [.. _writes];
        _writes.Clear();
        return writes;
    }

    /// <summary>Queues the corrections that this node must make to the leases of one key.</summary>
    /// <returns>Whether a lease was missing or stale.</returns>
    private bool Reconcile(BanKey key, bool writesMissing, long now)
    {
        if (table.Rows.Find(key) is null)
            return false;

        var isMissing = IsMissing(key, now);
        var stale = LeasesOf(key).Where(IsStale).ToList();
        var ownStale = stale.FindAll(IsOwn);
        if ((isMissing && writesMissing) || ownStale.Exists(lease => lease.HasStandardId))
            WriteLease(key, now);

        EndApplicationLeases(ownStale);
        return isMissing || stale.Count > 0;
    }

    /// <summary>Lists a ban in force, which takes its lease over from any other node. Otherwise ends this node's lease.</summary>
    private void WriteLease(BanKey key, long now)
    {
        // Track also returns null if the ban's reason is too long to be listed.
        var value = table[key];
        var track = value.Until > now ? BanLease.Track(key, value, now, nextRef()) : null;
        _writes.Add(track ?? BanLease.End(BanLease.IdOf(key)));
    }

    // An application can list a ban under an id of its own, which WriteLease does not overwrite.
    private void EndApplicationLeases(IEnumerable<BanLease> leases) =>
        _writes.AddRange(leases.Where(lease => !lease.HasStandardId).Select(lease => BanLease.End(lease.Presence.Id)));

    private bool IsStale(BanLease lease) => !lease.Matches(table[lease.Key]);

    private bool IsOwn(BanLease lease) => lease.Presence.Node.Incarnation.ProcessId == self.Incarnation.ProcessId;

    private IEnumerable<BanLease> LeasesOf(BanKey key) => BanLease.Of(key, View.GetByKey(BanLease.KeyPrefix + key.Key));
}
