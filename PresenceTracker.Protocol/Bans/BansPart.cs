using System.Text;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// The message handler that holds every ban of the cluster, in a replicated table with one row per key (user) and topic. The latest ban or
/// unban wins on every node. A request completes when the neighbor nodes have its row, or after a timeout.
/// </summary>
internal sealed class BansPart
{
    // Field tags, lengths and four timestamps on the wire, rounded up.
    private const int RowOverheadBytes = 56;

    private static readonly TimeSpan SweepInterval = TimeSpan.FromMinutes(10);

    private readonly Func<long> _utcNow;
    private readonly BanTable _table;
    private readonly TableSync<BanKey, BanValue> _sync; // Exchanges the rows with the neighbor nodes, in batches (pages).
    private readonly BanLoading _loading; // Decides when a starting node has all bans.
    private readonly UnacknowledgedWrites _unacknowledged;
    private bool _isSweepScheduled;

    /// <param name="self">This node. Its id may change later, but the address and process id stay valid.</param>
    /// <param name="utcNow">Returns the wall clock in UTC ticks.</param>
    public BansPart(BanOptions options, NodeId self, Func<long> utcNow)
    {
        _utcNow = utcNow;
        _table = new BanTable(options);
        _sync = new(self, _table.Rows, options.Pages, EncodedSizeOf, page => new TableMessage.BanPage(page));
        _sync.IsComplete = !options.HasStore; // With a store (a database), the table has yet to be loaded.
        _loading = new BanLoading(_sync);
        _unacknowledged = new UnacknowledgedWrites(_sync.IsAcknowledged);
    }

    /// <summary>The estimated memory of the ban table.</summary>
    public long Bytes => _table.Bytes;

    public void Receive(object message, IPartContext context)
    {
        var now = _utcNow();
        Handle(message, now, context);
        _loading.Observe(message, context);
        _sync.SendChanges(context);
        _unacknowledged.Observe(message, context);
        if (_table.Bytes == 0 || _isSweepScheduled)
            return;

        context.Schedule(new SweepDue(), SweepInterval);
        _isSweepScheduled = true;
    }

    private static int EncodedSizeOf(BanKey key, BanValue value) =>
        RowOverheadBytes
        + Encoding.UTF8.GetByteCount(key.Key)
        + Encoding.UTF8.GetByteCount(key.Topic ?? "")
        + Encoding.UTF8.GetByteCount(value.Reason);

    private void Handle(object message, long now, IPartContext context)
    {
        switch (message)
        {
            case BanRequest request:
                Decide(request, now, context);
                break;
            case UnacknowledgedWrites.Overdue:
                break;
            case TableMessageReceived(var from, TableMessage.BanPage(var page)) when _sync.Accept(from, page, context):
                Merge(page.Rows, from.Incarnation.ProcessId, now, context);
                break;
            case BanStoreInput.Read(var rows):
                Merge(rows, source: 0, now, context);
                break;
            case GossipEffect.BecameSynced or BanStoreInput.Unavailable or BanLoading.TransferOverdue:
                break; // Receive passes these to _loading.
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
            _table.Merge(key, value, source, now, context);
    }

    private void Decide(BanRequest request, long now, IPartContext context)
    {
        var key = request.Key;
        if (!_table.Write(key, _table[key].Next(now, request.Until, request.Reason), now, context))
        {
            request.Reject(); // The table is full.
            return;
        }

        _sync.Announce(key, _table[key], context);
        _unacknowledged.Add(_table.Rows.Version, request.Complete, context);
    }

    private sealed record SweepDue;
}
