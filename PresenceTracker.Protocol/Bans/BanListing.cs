using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Keeps a public list of the bans in step with the replicated ban table. The table is the source of truth: for each <see cref="BanKey"/>
/// (a user, and the topic that they are banned from) it has the latest ban or unban. The list is the reserved topic <c>presence:bans</c>.
/// Applications read it, and nodes of release 0.2 have no table and know only the list.
/// </summary>
/// <remarks>
/// <para>Each ban in force is listed as a <em>lease</em>: an entry that expires, and that belongs to the node that wrote it. Another node
/// <em>takes it over</em> by writing an entry with the same id. The table and the list replicate separately, so they can differ: a lease is
/// <em>missing</em> if none shows the ban in force, and <em>stale</em> if it shows an earlier ban. Three steps fix that:</para>
/// <list type="number">
/// <item><see cref="OnLocalDecision"/>: the node on which a moderator bans or unbans writes the lease.</item>
/// <item><see cref="OnChanged"/>: a node that learns of a change corrects its own stale leases, and notes any difference.</item>
/// <item><see cref="Repair"/>: shortly afterwards, one node fixes the rest. A hash of the user makes it <em>responsible</em>.</item>
/// </list>
/// <para>Writes are only queued, until <see cref="TakeWrites"/>. Each <c>now</c> is the wall clock in UTC ticks, like a ban's end
/// (<c>Until</c>, which is 0 for an unban). The <c>context</c> supplies monotonic time, and sends messages.</para>
/// </remarks>
/// <param name="sync">Knows the live nodes that have a ban table.</param>
/// <param name="nextRef">Returns a unique version id for a new lease.</param>
internal sealed class BanListing(NodeId self, BanTable table, TableSync<BanKey, BanValue> sync, Func<string> nextRef)
{
    // The reason with which this class ends a lease, so that the end does not count as an unban.
    private const string Superseded = "superseded by a later decision";

    // The keys whose leases differ from the table, each with the time at which either last changed.
    private readonly SortedDictionary<BanKey, MonotonicTime> _differing = [];
    private readonly List<WriteOperation> _writes = [];
    private readonly LegacyBanEnds _legacyEnds = new(); // Requests that ask nodes of release 0.2 to end their stale leases.

    /// <summary>The listed leases. The caller updates this whenever the topic changes.</summary>
    public TopicView View { get; set; } = TopicView.Empty(BanLease.Topic);

    public IReadOnlyCollection<BanKey> Differing => _differing.Keys;

    /// <summary>
    /// Whether a lease was ended in order to lift its ban. Release 0.2 unbans by removing the lease, and an application can list a ban that
    /// ends with an actor or a connection. An expiry, a takeover or the loss of a node is not an unban.
    /// </summary>
    public static bool IsUnban(PresenceEvent change) =>
        change is { LeaveReason: LeaveReason.Untracked or LeaveReason.Removed or LeaveReason.OwnerDied or LeaveReason.ConnectionLost }
        && change.ReasonText != Superseded;

    public bool IsMissing(BanKey key, long now) => IsMissing(table[key], LeasesOf(key), now);

    /// <summary>Lists or unlists a ban that a moderator on this node has just written to the table.</summary>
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

    /// <summary>Compares the key's row in the table with its leases, after either has changed.</summary>
    public void OnChanged(BanKey key, long now, IPartContext context)
    {
        if (Reconcile(key, isResponsible: false, now))
            _differing[key] = context.Now;
    }

    /// <summary>Checks the differing keys again, and fixes those for which this node is responsible.</summary>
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

    /// <summary>Removes and returns the queued writes. The caller must apply them to the topic, in this order.</summary>
    public ImmutableArray<WriteOperation> TakeWrites()
    {
        ImmutableArray<WriteOperation> writes = [.. _writes];
        _writes.Clear();
        return writes;
    }

    /// <summary>Queues the corrections that this node must make to the leases of one key.</summary>
    /// <returns>Whether a lease was missing or stale.</returns>
    private bool Reconcile(BanKey key, bool isResponsible, long now)
    {
        if (table.Rows.Find(key)?.Value is not { } value)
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
        // Track also returns null if the ban's reason is too long to be listed.
        var track = value.Until > now ? BanLease.Track(key, value, now, nextRef()) : null;
        _writes.Add(track ?? EndOf(BanLease.IdOf(key)));
    }

    /// <summary>Ends a stale lease that neither <see cref="WriteLease"/> nor another node would remove.</summary>
    private void EndStale(BanLease lease, bool isResponsible, long now)
    {
        if (IsOwn(lease))
        {
            if (!IsOverwritable(lease))
                _writes.Add(EndOf(lease.Presence.Id));
            return;
        }

        // Other nodes end their own stale leases, except those of release 0.2, which must be asked. They cannot be asked to end an entry
        // that belongs to an actor or a connection, whose Term (the number of nodes that have held it) is 0.
        var mustBeAsked = sync.IsOfEarlierRelease(lease.Presence.Node) && lease.Presence.Term > 0;
        var isTakenOverByNewBan = IsOverwritable(lease) && table[lease.Key].Until > now;
        if (isResponsible && mustBeAsked && !isTakenOverByNewBan)
            _legacyEnds.Add(lease.Presence, decidedAt: _differing[lease.Key]);
    }

    // Untrack acts once. WriteOperation.EndLease would be repeated after a network partition, when the same id may list a later ban.
    private static WriteOperation EndOf(PresenceId lease) => new WriteOperation.Untrack(lease, RemovalCause.Removed, Superseded);

    // A lease lasts at least a second, so a ban that ends sooner is not listed again.
    private static bool IsMissing(BanValue value, IEnumerable<BanLease> leases, long now) =>
        value.Until > now + TimeSpan.TicksPerSecond && !leases.Any(lease => lease.Matches(value));

    // Whether it has the id that WriteLease uses. An application can also list a ban under an id of its own.
    private static bool IsOverwritable(BanLease lease) => lease.Presence.Id == BanLease.IdOf(lease.Key);

    private bool IsOwn(BanLease lease) => lease.Presence.Node.Incarnation.ProcessId == self.Incarnation.ProcessId;

    private IEnumerable<BanLease> LeasesOf(BanKey key) => BanLease.Of(key, View.GetByKey(BanLease.KeyPrefix + key.Key));
}
