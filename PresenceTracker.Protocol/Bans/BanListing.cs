using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Mirrors the ban table into the bans topic. The table is the source of truth: it has one <em>register</em> per key and topic, with the
/// latest ban or unban. But applications read bans from the topic, and nodes of release 0.2 know only the topic. So each ban in force must
/// also be listed there as a <em>lease</em>, a presence that expires and that any node can take over.
/// </summary>
/// <remarks>
/// <para>A register and its leases can differ in two ways. The lease is <em>missing</em> if none shows the ban in force. A lease is
/// <em>stale</em> if it shows an earlier ban. Three steps remove the differences:</para>
/// <list type="number">
/// <item><see cref="OnLocalDecision"/>: the node on which a moderator bans or unbans writes the lease.</item>
/// <item><see cref="OnChanged"/>: a node that learns of a change corrects its own stale leases, and notes any difference.</item>
/// <item><see cref="Repair"/>: shortly afterwards, the one node that is <em>responsible</em> for the key removes what remains.</item>
/// </list>
/// <para>Every <c>now</c> is the wall clock in UTC ticks.</para>
/// </remarks>
/// <param name="nextRef">Returns a ref (unique version id) that no presence has yet.</param>
internal sealed class BanListing(NodeId self, BanTable table, TableSync<BanKey, BanValue> sync, Func<string> nextRef)
{
    // The reason with which this class ends a lease, so that the end does not count as an unban.
    private const string Superseded = "superseded by a later decision";

    // The registers that differ from their leases, each with the time at which either last changed.
    private readonly SortedDictionary<BanKey, MonotonicTime> _differing = [];
    private readonly List<WriteOperation> _writes = [];
    private readonly LegacyBanEnds _legacyEnds = new();

    /// <summary>The bans topic as of the last diff.</summary>
    public TopicView View { get; set; } = TopicView.Empty(BanLease.Topic);

    public IReadOnlyCollection<BanKey> Differing => _differing.Keys;

    /// <summary>
    /// Whether the ban was lifted by ending its lease: explicitly (as release 0.2 unbans), or because its owner, an actor or a connection,
    /// has ended. An expiry, a takeover or the loss of a node is not an unban.
    /// </summary>
    public static bool IsUnban(PresenceEvent change) =>
        change is { LeaveReason: LeaveReason.Untracked or LeaveReason.Removed or LeaveReason.OwnerDied or LeaveReason.ConnectionLost }
        && change.ReasonText != Superseded;

    public bool IsMissing(BanKey key, long now) => IsMissing(table[key], LeasesOf(key), now);

    /// <summary>Writes a ban or unban that was made on this node to the bans topic.</summary>
    /// <param name="listed">The key's leases as the caller saw them. <see cref="View"/> may not show this node's last write yet.</param>
    public void OnLocalDecision(BanKey key, KeyPresences listed, long now, IPartContext context)
    {
        var value = table[key];
        WriteLease(key, value, now);
        _differing[key] = context.Now;
        foreach (var stale in BanLease.Of(key, listed).Where(lease => !lease.Matches(value)))
            EndStale(stale, isResponsible: true, now);
        _legacyEnds.Send(context);
    }

    /// <summary>Compares a register with its leases, after either has changed.</summary>
    public void OnChanged(BanKey key, long now, IPartContext context)
    {
        if (Reconcile(key, isResponsible: false, now))
            _differing[key] = context.Now;
    }

    /// <summary>Corrects the registers that still differ from their leases, if a hash of the key selects this node.</summary>
    public void Repair(long now, IPartContext context)
    {
        NodeId[] nodes = [self, .. sync.LivePeers];
        foreach (var key in _differing.Keys.ToList())
        {
            if (!Reconcile(key, isResponsible: ActingNode.Choose(nodes, key.Key) == self, now))
                _differing.Remove(key);
        }

        _legacyEnds.Send(context);
    }

    /// <summary>Returns the operations that the shard of the bans topic must execute, in their order.</summary>
    public ImmutableArray<WriteOperation> TakeWrites()
    {
        ImmutableArray<WriteOperation> writes = [.. _writes];
        _writes.Clear();
        return writes;
    }

    /// <summary>Queues the corrections that this node must make to the leases of one register.</summary>
    /// <returns>Whether a lease was missing or stale.</returns>
    private bool Reconcile(BanKey key, bool isResponsible, long now)
    {
        if (!table.Rows.TryGet(key, out var value))
            return false;

        var leases = LeasesOf(key).ToList();
        var stale = leases.FindAll(lease => !lease.Matches(value));
        var isMissing = IsMissing(value, leases, now);
        if ((isMissing && isResponsible) || stale.Exists(lease => IsOwn(lease) && IsOverwritable(lease)))
        {
            WriteLease(key, value, now);
        }

        stale.ForEach(lease => EndStale(lease, isResponsible, now));
        return isMissing || stale.Count > 0;
    }

    /// <summary>Lists a ban in force, which takes its lease over from any other node. Otherwise ends this node's lease.</summary>
    private void WriteLease(BanKey key, BanValue value, long now)
    {
        var track = value.Until > now ? BanLease.Track(key, value, now, nextRef()) : null;
        _writes.Add(track ?? EndOf(BanLease.IdOf(key)));
    }

    /// <summary>Ends a stale lease that neither <see cref="WriteLease"/> nor its own node would remove.</summary>
    private void EndStale(BanLease lease, bool isResponsible, long now)
    {
        var isOverwritable = IsOverwritable(lease);
        var isTakenOver = isOverwritable && table[lease.Key].Until > now;
        // Only a real lease has a term. An application can also list a ban under an actor or a connection.
        var isLegacyLease = lease.Presence.Term > 0 && sync.IsOfEarlierRelease(lease.Presence.Node);
        if (IsOwn(lease) && !isOverwritable)
            _writes.Add(EndOf(lease.Presence.Id));
        else if (!IsOwn(lease) && isLegacyLease && isResponsible && !isTakenOver)
            _legacyEnds.Add(lease.Presence, decidedAt: _differing[lease.Key]);
    }

    // Not EndLease: the shard would remember that and repeat it after a partition, when the same lease may represent a later ban.
    private static WriteOperation EndOf(PresenceId lease) => new WriteOperation.Untrack(lease, RemovalCause.Removed, Superseded);

    // A lease lasts at least a second, so a ban that ends sooner is not listed again.
    private static bool IsMissing(BanValue value, IEnumerable<BanLease> leases, long now) =>
        value.Until > now + TimeSpan.TicksPerSecond && !leases.Any(lease => lease.Matches(value));

    // Whether it has the id that WriteLease uses. An application can also list a ban under an owner of its own.
    private static bool IsOverwritable(BanLease lease) => lease.Presence.Id == BanLease.IdOf(lease.Key);

    private bool IsOwn(BanLease lease) => lease.Presence.Node.Incarnation.ProcessId == self.Incarnation.ProcessId;

    private IEnumerable<BanLease> LeasesOf(BanKey key) => BanLease.Of(key, View.GetByKey(BanLease.KeyPrefix + key.Key));
}
