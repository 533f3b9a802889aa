using System.Text;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// Holds the states of all rooms in a replicated table, and ends those that have been empty and unwritten for their idle timeout.
/// </summary>
/// <remarks>
/// A node renews the value of each room in which it lists a presence, and ends a room whose value has not changed for the timeout. Both use
/// the monotonic clock, so a wrong wall clock ends no room. A renewal also restores the room on a node that has ended it in a partition.
/// </remarks>
internal sealed class RoomStatesPart
{
    // A room is checked this often per idle timeout, and renewed at every second check at the latest.
    private const int SweepsPerTimeout = 8;

    private readonly Func<long> _utcNow;
    private readonly Func<string, bool> _isOccupied;
    private readonly RoomTable _table;
    private readonly TableSync<string, RoomValue> _sync;
    private readonly UnacknowledgedWrites _unacknowledged;
    private readonly RoomLoading _loading;
    private MonotonicTime? _sweepAt;

    /// <param name="utcNow">Returns the wall clock in UTC ticks.</param>
    /// <param name="isOccupied">Whether this node lists any presence in the topic, visible or not.</param>
    public RoomStatesPart(NodeId self, long bytesMax, PageLimits pages, Func<long> utcNow, Func<string, bool> isOccupied)
    {
        (_utcNow, _isOccupied, _table) = (utcNow, isOccupied, new RoomTable(bytesMax));
        _sync = new(
            self,
            _table.Rows,
            pages,
            (room, value) => Encoding.UTF8.GetByteCount(room) + value.EncodedBytes,
            page => new TableMessage.RoomPage(page)
        )
        {
            IsComplete = false,
        };
        _unacknowledged = new UnacknowledgedWrites(_sync.IsAcknowledgedOrOverdue);
        _loading = new RoomLoading(_sync);
    }

    /// <inheritdoc cref="RoomTable.Bytes"/>
    public long Bytes => _table.Bytes;

    public void Receive(object message, IPartContext context)
    {
        Handle(message, context);
        _loading.Observe(message, context);
        _sync.SendChanges(context);
        _unacknowledged.Observe(message, context);
    }

    private static TimeSpan SweepIntervalOf(RoomValue value) => value.IdleTimeout / SweepsPerTimeout;

    private void Handle(object message, IPartContext context)
    {
        switch (message)
        {
            case RoomRequest request:
                Decide(request, context);
                break;
            case RoomVisited(var room):
                Renew(room, context);
                break;
            case TableMessageReceived(var from, TableMessage.RoomPage(var page)):
                if (_sync.Accept(from, page, context))
                    MergePage(from, page, context);
                break;
            case SweepDue(var at) when at == _sweepAt:
                Sweep(context);
                break;
            case SweepDue or GossipEffect.BecameSynced or RoomLoading.PeriodEnded or UnacknowledgedWrites.Overdue:
                break;
            default:
                _sync.Receive(message, context);
                break;
        }
    }

    private void Decide(RoomRequest request, IPartContext context)
    {
        var current = _table[request.Room];
        var stamp = current.NextStamp(current == RoomValue.None ? Math.Max(_utcNow(), _table.ForgottenAt + 1) : _utcNow());
        var next = new RoomValue(ClosedAt: stamp, stamp, request.IdleTimeout, []);
        if (request.Write is { } write)
        {
            if (write.Basis.ClosedAt < current.ClosedAt)
            {
                request.OnDecided(RoomOutcome.Outdated);
                return;
            }

            var fields = write.Fields.Select(each => new RoomField(each.Name, stamp, each.Json, IsInitial: !each.IsChanged));
            next = next with { ClosedAt = current.ClosedAt, Fields = write.Fields.IsEmpty ? current.Fields : [.. fields] };
        }

        // A close can only lack memory if the room has no state to discard.
        if (!TryMerge(request.Room, next, source: 0, context) && request.Write is not null)
        {
            request.OnDecided(RoomOutcome.Full);
            return;
        }

        request.OnDecided(RoomOutcome.Applied);
        _unacknowledged.Add(_table.Rows.Version, request.OnReplicated, context);
    }

    private void MergePage(NodeId from, TablePage<string, RoomValue> page, IPartContext context)
    {
        foreach (var (room, value) in page.Rows)
        {
            // The sender has not seen the room's members, so outrank its tombstone. A close still applies, through ClosedAt.
            var isRefuted = value.HasEnded && !_table[room].HasEnded && value.ActiveAt >= _table[room].ActiveAt && _isOccupied(room);
            if (isRefuted)
                TryMerge(room, _table[room] with { ActiveAt = value.NextStamp(_utcNow()) }, source: 0, context);
            if (!TryMerge(room, value, from.Incarnation.ProcessId, context))
                context.Execute(new RoomRejected(from));
        }
    }

    private bool TryMerge(string room, RoomValue value, ulong source, IPartContext context)
    {
        ScheduleSweep(SweepIntervalOf(value), context);
        return _table.TryMerge(room, value, source, context);
    }

    private void Renew(string room, IPartContext context)
    {
        var value = _table[room];
        if (!value.HasEnded && _table.AgeOf(room, context.Now) >= SweepIntervalOf(value))
            TryMerge(room, value with { ActiveAt = value.NextStamp(_utcNow()) }, source: 0, context);
    }

    private void Sweep(IPartContext context)
    {
        _sweepAt = null;

        // After a close, a tombstone must outlast the copies of nodes that were away. Any other one only has to reach the neighbors.
        _table.RemoveAll(
            (room, value) =>
                value.HasEnded && _table.AgeOf(room, context.Now) >= (value.ClosedAt > 0 ? 2 * value.IdleTimeout : SweepIntervalOf(value)),
            context
        );
        foreach (var (room, value, _, _) in _table.Rows.After(0).ToList())
        {
            ScheduleSweep(SweepIntervalOf(value), context);
            if (value.HasEnded)
                continue;

            // The last member can have left up to two sweeps after the last renewal.
            if (_isOccupied(room))
                Renew(room, context);
            else if (_table.AgeOf(room, context.Now) >= value.IdleTimeout + (2 * SweepIntervalOf(value)))
                TryMerge(room, value with { Fields = [] }, source: 0, context);
        }
    }

    private void ScheduleSweep(TimeSpan after, IPartContext context)
    {
        if (_sweepAt <= context.Now + after)
            return;

        _sweepAt = context.Now + after;
        context.Schedule(new SweepDue(_sweepAt.Value), after);
    }

    private sealed record SweepDue(MonotonicTime At);
}

/// <summary>A member has entered the room. A sweep could miss a short visit.</summary>
internal sealed record RoomVisited(string Room);

/// <summary>The effect that counts a peer's room for which this node has no memory.</summary>
internal sealed record RoomRejected(NodeId From);
