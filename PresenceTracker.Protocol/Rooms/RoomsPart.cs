using System.Text;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Rooms.Decisions;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// Holds the cluster's rooms. <see cref="RoomDecisions"/> orders their changes, and sends each to all nodes that respond. The ring of
/// <see cref="TableSync{TKey, TValue}"/> carries them to nodes that start or return.
/// </summary>
internal sealed class RoomsPart
{
    // The ring repeats what most nodes already have, so it collects changes for this long.
    private static readonly TimeSpan SyncDelay = TimeSpan.FromMilliseconds(100);

    private readonly RoomTable _table;
    private readonly NodeDirectory _directory;
    private readonly TableSync<string, RoomValue> _sync;
    private readonly RoomLoading _loading;
    private readonly RoomDecisions _decisions;
    private bool _isSyncScheduled;

    /// <param name="list">Returns the visible presences of a topic, with the updates that this node has accepted and not published.</param>
    public RoomsPart(NodeDirectory directory, RoomTable table, PageLimits pages, Func<string, TopicView> list)
    {
        _table = table;
        _directory = directory;
        _sync = new(directory.Self, table.Rows, pages, SizeOf, Wrap) { IsComplete = false };
        _loading = new RoomLoading(_sync);
        _decisions = new RoomDecisions(directory, table, list);
    }

    public void Receive(object message, IPartContext context)
    {
        switch (message)
        {
            case IDecisionInput input:
                _decisions.Receive(input, context);
                break;
            case MembershipEffect.Stalled:
                _decisions.OnStalled();
                break;
            case MembershipEffect:
                _sync.Receive(message, context);
                _decisions.OnNodesChanged(context);
                break;
            case RoomVisited(var room):
                _table.Renew(room, context);
                break;
            case TableMessageReceived(var from, TableMessage.RoomPage(var page)):
                MergePage(from, page, context);
                break;
            case RoomTable.SweepDue due:
                _table.Sweep(due, context);
                break;
            case SyncDue:
                _isSyncScheduled = false;
                _sync.SendChanges(context);
                break;
            case GossipEffect.BecameSynced or RoomLoading.PeriodEnded:
                break;
            default:
                _sync.Receive(message, context);
                break;
        }

        var wasComplete = _sync.IsComplete;
        _loading.Observe(message, context);
        if (_sync.HasUnsentChanges)
            Sync(isUrgent: !wasComplete || _directory.Nodes.Any(node => PreviousRelease.IsRunBy(node.Record)), context);
    }

    private void MergePage(NodeId from, TablePage<string, RoomValue> page, IPartContext context)
    {
        if (!_sync.Accept(from, page, context))
            return;

        foreach (var (room, value) in page.Rows)
            _table.Replicate(room, value, from, context);
    }

    /// <param name="isUrgent">Whether a node may get these changes only through the ring.</param>
    private void Sync(bool isUrgent, IPartContext context)
    {
        if (isUrgent)
        {
            _sync.SendChanges(context);
        }
        else if (!_isSyncScheduled)
        {
            _isSyncScheduled = true;
            context.Schedule(new SyncDue(), SyncDelay);
        }
    }

    private int SizeOf(string room, RoomValue value)
    {
        var hasPreviousRelease = _directory.Nodes.Any(node => PreviousRelease.IsRunBy(node.Record));
        return Encoding.UTF8.GetByteCount(room) + value.EncodedBytes + (hasPreviousRelease ? PreviousRelease.ExtraBytesOf(value) : 0);
    }

    private TableMessage.RoomPage Wrap(TablePage<string, RoomValue> page)
    {
        var receiver = _directory.Nodes.FirstOrDefault(node => node.Record.Node.Incarnation.ProcessId == page.To).Record;
        if (receiver is null || !PreviousRelease.IsRunBy(receiver))
            return new(page);

        return new(page with { Rows = page.Rows.RemoveAll(row => !PreviousRelease.CanRead(row.Value)) }) { IsForPreviousRelease = true };
    }

    private sealed record SyncDue;
}

/// <summary>A member has entered the room. A sweep could miss a short visit.</summary>
internal sealed record RoomVisited(string Room);
