using System.Text;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// The message handler that holds every ban of the cluster, in a replicated table with one row per key (user) and topic. The latest ban or
/// unban wins on every node. Each ban is also listed as a lease (an expiring presence) in the bans topic, which applications read and
/// can write. So changes of that topic are merged into the table, and a delayed repair fixes the leases that differ from the table. A
/// request completes when its lease is written and the neighbor nodes have its row, or after a timeout.
/// </summary>
internal sealed class BansPart
{
    // Field tags, lengths and four timestamps on the wire, rounded up.
    private const int RowOverheadBytes = 56;

    // The same limit as for the batches of other callers.
    private const int WritesPerRequestMax = 1_000;

    // Long enough for the lease of a new ban to arrive, so that no second node lists it.
    private static readonly TimeSpan RepairAfter = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMinutes(10);

    private readonly Func<long> _utcNow;
    private readonly Part _shard; // The handler that holds the bans topic, and so writes the leases.
    private readonly BanTable _table;
    private readonly TableSync<BanKey, BanValue> _sync; // Exchanges the rows with the neighbor nodes, in batches (pages).
    private readonly BanListing _listing; // Compares the leases with the table, and queues the writes that correct them.
    private readonly BanLoading _loading; // Decides when a starting node has all bans.
    private readonly UnacknowledgedWrites _unacknowledged;
    private bool _isRepairScheduled;
    private bool _isSweepScheduled;

    /// <param name="self">This node. Its id may change later, but the address and process id stay valid.</param>
    /// <param name="utcNow">Returns the wall clock in UTC ticks.</param>
    /// <param name="nextRef">Returns a ref (unique version id) that no presence has yet.</param>
    public BansPart(BanOptions options, NodeId self, int shardCount, Func<long> utcNow, Func<string> nextRef)
    {
        _utcNow = utcNow;
        _shard = Part.Shard0 + StableHash.ShardOf(BanLease.Topic, shardCount);
        _table = new BanTable(options);
        _sync = new(self, _table.Rows, options.Pages, EncodedSizeOf, page => new TableMessage.BanPage(page));
        _listing = new BanListing(self, _table, _sync, nextRef);
        _sync.IsComplete = !options.HasStore; // With a store (a database), the table has yet to be loaded.
        _loading = new BanLoading(_sync, _listing);
        _unacknowledged = new UnacknowledgedWrites(_sync.IsAcknowledged);
    }

    /// <summary>The estimated memory of the ban table.</summary>
    public long Bytes => _table.Bytes;

    public void Receive(object message, IPartContext context)
    {
        var now = _utcNow();
        Handle(message, now, context);
        _loading.Observe(message, now, context);
        _sync.SendChanges(context);
        foreach (var writes in _listing.TakeWrites().Chunk(WritesPerRequestMax))
            context.Tell(_shard, new ShardRequest([.. writes]));
        _unacknowledged.Observe(message, context);

        // Until this node has received its peers' presences, a missing lease may simply not have arrived yet.
        if (_loading.IsSynced && _listing.Differing.Count > 0)
            Schedule(ref _isRepairScheduled, new RepairDue(), RepairAfter, context);
        if (_table.Bytes > 0)
            Schedule(ref _isSweepScheduled, new SweepDue(), SweepInterval, context);
    }

    private static int EncodedSizeOf(BanKey key, BanValue value) =>
        RowOverheadBytes
        + Encoding.UTF8.GetByteCount(key.Key)
        + Encoding.UTF8.GetByteCount(key.Topic ?? "")
        + Encoding.UTF8.GetByteCount(value.Reason);

    private static void Schedule(ref bool isScheduled, object timer, TimeSpan after, IPartContext context)
    {
        if (!isScheduled)
            context.Schedule(timer, after);
        isScheduled = true;
    }

    private void Handle(object message, long now, IPartContext context)
    {
        switch (message)
        {
            case BanRequest request:
                Decide(request, now, context);
                break;
            case Decided(var request, var version):
                _unacknowledged.Add(version, request.Complete, context);
                break;
            case UnacknowledgedWrites.Overdue:
                break;
            case TableMessageReceived(var from, TableMessage.BanPage(var page)) when _sync.Accept(from, page, context):
                Merge(page.Rows, from.Incarnation.ProcessId, now, context);
                break;
            case BanStoreInput.Read(var rows):
                Merge(rows, source: 0, now, context);
                break;
            case GossipEffect.BecameSynced or BanStoreInput.Unavailable or BanLoading.TransferOverdue or BanLoading.ListingOverdue:
                break; // Receive passes these to _loading.
            case TopicDiff diff:
                Read(diff, now, context);
                break;
            case RepairDue:
                _isRepairScheduled = false;
                _listing.Repair(now);
                break;
            case SweepDue:
                _isSweepScheduled = false;
                _table.Sweep(now, context); // Removes old rows that no longer ban anyone.
                break;
            default:
                _sync.Receive(message, context);
                break;
        }
    }

    private void Merge(ImmutableArray<KeyValuePair<BanKey, BanValue>> rows, ulong source, long now, IPartContext context)
    {
        foreach (var (key, value) in rows)
        {
            _table.Merge(key, value, source, now, context);
            _listing.OnChanged(key, now);
        }
    }

    private void Decide(BanRequest request, long now, IPartContext context)
    {
        // Listed is the user's leases as the caller saw them. Resolve merges them into the row, and Next dates the decision after both.
        var key = request.Key;
        var decision = BanLease.Resolve(key, _table[key], request.Listed).Next(now, request.Until, request.Reason);
        if (!_table.Write(key, decision, now, context))
        {
            request.Reject(); // The table is full.
            return;
        }

        _listing.OnLocalDecision(key, request.Listed, now);
        context.Tell(_shard, new DecisionWrite(_listing.TakeWrites(), new Decided(request, _table.Rows.Version)));
    }

    private void Read(TopicDiff diff, long now, IPartContext context)
    {
        _listing.View = diff.After;
        SortedSet<BanKey> changed = [];
        foreach (var change in diff.Events)
        {
            if (BanLease.Read(change.Presence) is not { } lease)
                continue;

            changed.Add(lease.Key);

            // The ban stands if its lease only expired, moved to another node, or was lost with its node.
            if (change.Kind != PresenceEventKind.Left)
                _table.Merge(lease.Key, lease.ApplyTo(_table[lease.Key]), source: 0, now, context);
            else if (BanLease.IsUnban(change))
                _table.Merge(lease.Key, lease.ApplyUnbanTo(_table[lease.Key]), source: 0, now, context);
        }

        foreach (var key in changed)
            _listing.OnChanged(key, now);
    }

    /// <summary>Writes the lease of a ban or unban. If the shard fails, the decision still holds, and the next repair lists it.</summary>
    private sealed class DecisionWrite(ImmutableArray<WriteOperation> operations, Decided decided) : ShardRequest(operations)
    {
        public override void Complete(ImmutableArray<WriteResult> results, IPartContext context) => context.Tell(Part.Bans, decided);

        public override void Fail(RequestFault fault, IPartContext context) => context.Tell(Part.Bans, decided);
    }

    /// <param name="Version">The version of the table that includes the decision.</param>
    private sealed record Decided(BanRequest Request, ulong Version);

    private sealed record RepairDue;

    private sealed record SweepDue;
}
