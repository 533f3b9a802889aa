using System.Text;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.LastSeen;

/// <summary>
/// The state machine (part) that keeps when each key (user) was last seen, in a table that all nodes replicate. The node that had a
/// presence knows the time best, and <em>reports</em> the leave by writing it to the table. Other nodes see the leave late, so they keep
/// their time in <c>_unreported</c>, and write it as an estimate only if no report arrives within one or two <c>ReportTimeout</c>s, or
/// none can (that node is gone). A starting node waits for its neighbors' tables (the <em>transfer</em>). A stopping
/// node reports its remaining presences and waits until its neighbors have them (the <em>handover</em>).
/// </summary>
/// <remarks>
/// <para>A row (a departure) has two times. <c>At</c> is the last sign of life, which readers get; 0 if it was erased. <c>Rank</c> is when
/// the writer is certain that the key was still listed as online. The higher rank wins a merge, so an estimate takes a low rank if a report
/// may still arrive. <c>LeftAt</c> is the later of the two. A leave can be seen late by the presence's <c>LeaveGrace</c> plus
/// <c>SilenceMax</c>, the longest time to detect a failed node. In a merge, <c>source: 0</c> means that no peer sent the row.</para>
/// <para>Not thread-safe: shards and readers call it directly, under a lock. Such a call cannot start a timer, so the methods that add rows
/// return true if the caller must send <see cref="LeavesRecorded"/> to <see cref="Receive"/>, which then schedules replication.</para>
/// </remarks>
internal sealed class LastSeenPart
{
    // Field tags, lengths and two times on the wire, rounded up.
    private const int RowOverheadBytes = 28;

    // A report and this node's own observation that are this close count as the same leave.
    private const long SameLeaveWithin = TimeSpan.TicksPerSecond;

    // A report normally arrives within this time after this node has seen the leave.
    private const long ReportDueWithin = 3 * TimeSpan.TicksPerSecond;

    // A stopping node reports its presences at most this long before it leaves.
    private const long HandoverWithin = 5 * TimeSpan.TicksPerSecond;

    private readonly LastSeenOptions _options;
    private readonly ulong _process;
    private readonly Func<long> _utcNow;
    private readonly LastSeenTable _table;
    private readonly LastSeenBacklog? _backlog;
    private readonly TableSync<string, LastSeenValue> _sync;
    private readonly UnreportedLeaves _unreported = new();
    private readonly OwnPauses _pauses = new();
    private readonly SilentNodes _silentNodes = new();
    private bool _isFlushScheduled;
    private bool _isRotationScheduled;
    private bool _awaitsTransfer;
    private bool _hasHandedOver;

    // This node's users were last seen no later than this, although it lists them until it leaves.
    private long _withdrewAt = long.MaxValue;

    // During the handover, the number of shards whose departures are missing.
    private int? _awaitedShards;

    /// <param name="self">This node. Only its address and process id are used.</param>
    /// <param name="utcNow">Returns the wall clock in UTC ticks.</param>
    /// <param name="backlog">Queues the rows that are to be written to persistent storage (the store); null without a store.</param>
    public LastSeenPart(LastSeenOptions options, NodeId self, Func<long> utcNow, LastSeenBacklog? backlog = null)
    {
        (_options, _process, _utcNow) = (options, self.Incarnation.ProcessId, utcNow);
        _backlog = backlog;
        _table = new LastSeenTable(options.KeysMin, backlog);
        _sync = new(self, _table.Rows, options.Pages, EncodedSizeOf, page => new TableMessage.LastSeenPage(page));

        static int EncodedSizeOf(string key, LastSeenValue _) => RowOverheadBytes + Encoding.UTF8.GetByteCount(key);
    }

    /// <summary>The keys whose departures this node shares, with their times in UTC ticks.</summary>
    public IEnumerable<(string Key, long At)> Shared =>
        _table.Rows.After(0).Where(row => !row.Value.IsErased).Select(row => (row.Key, row.Value.At));

    /// <summary>The number of keys in the shared table.</summary>
    public int KeyCount => _table.Rows.Count;

    /// <summary>Returns when the key was last seen, in UTC ticks; null if that is unknown.</summary>
    public long? Find(string key)
    {
        var shared = DepartureOf(key);
        var at = _unreported.Find(key) is { } seen && !IsReportOf(seen, shared) ? seen.At : shared.At;
        return at > 0 ? at : null;
    }

    /// <summary>Whether the key's time was erased. An older time in the store is then invalid.</summary>
    public bool IsErased(string key) => DepartureOf(key).IsErased;

    /// <summary>Replaces the key's time with a tombstone, which outranks every earlier departure.</summary>
    public bool Erase(string key)
    {
        var now = _utcNow();
        _table.Merge(key, new LastSeenValue(Math.Clamp(DepartureOf(key).Rank + 1, now, UtcTicks.Max), At: 0), source: 0, now);
        return Record([], []);
    }

    /// <summary>Merges a row of the store.</summary>
    public bool Load(string key, LastSeenValue departure)
    {
        _table.Merge(key, departure, LastSeenTable.StoreSource, _utcNow());
        _backlog?.OnLoaded(key, departure);
        return Record([], []);
    }

    /// <summary>Drops earlier rows, which only the store keeps. A peer's copy of one could hide a later row that was not loaded.</summary>
    public void ForgetBefore(long time) => _table.ForgetBefore(Math.Min(time, _utcNow()));

    /// <summary>Keeps track of the keys that are online on this node, for the store. Call it after <see cref="Record"/>.</summary>
    public void RecordOnline(TopicDiff diff)
    {
        if (_backlog is null)
            return;

        // A lease can move here and leave, or join and move away, in one diff. This order never removes it before it was added.
        var moves = diff.Moves.Select(move => PresenceEvent.Updated(move.From, move.To));
        var changes = diff.Moves.IsEmpty
            ? diff.Events
            : [.. moves.Where(IsMoveHere), .. diff.Events, .. moves.Where(move => !IsMoveHere(move))];
        foreach (var (kind, presence, previous, _) in changes)
        {
            var hasLeft = kind == PresenceEventKind.Left;
            var (wasOwn, isOwn) = (IsOwn(hasLeft ? presence : previous), !hasLeft && IsOwn(presence));
            if (isOwn && !wasOwn)
                _backlog.AddPresence(presence.Key, _table[presence.Key]);
            else if (wasOwn && !isOwn)
                _backlog.RemovePresence(presence.Key, hasMoved: !hasLeft, _utcNow());
        }

        bool IsMoveHere(PresenceEvent move) => IsOwn(move.Presence);

        bool IsOwn(Presence? presence) => presence?.Node.Incarnation.ProcessId == _process;
    }

    /// <summary>Records the leaves that a shard is about to publish. With none, it only asks for replication to be scheduled.</summary>
    /// <param name="timedOut">The local presences that timed out, each with the time since its owner's last sign of life.</param>
    public bool Record(IEnumerable<PresenceEvent> leaves, ImmutableArray<(PresenceId Id, TimeSpan Silence)> timedOut)
    {
        var now = _utcNow();
        LookupTable<PresenceId, TimeSpan>? silences = null;
        foreach (var (id, silence) in timedOut)
            (silences ??= new())[id] = silence;

        // Detect a pause of this process (a gap between ticks) here too, because a shard may run before the overdue timer does.
        if (_pauses.IsTicking)
            _pauses.Tick(now);
        foreach (var (_, presence, _, reason) in leaves)
        {
            var key = presence.Key;
            var since = Math.Min(now, UtcTicks.OfUnixSeconds(presence.SinceUnixSeconds));
            if (presence.Node.Incarnation.ProcessId == _process)
            {
                var silence = TimeSpan.Zero;
                var hasTimedOut = silences?.TryGet(presence.Id, out silence) == true;
                silence = TimeSpan.FromTicks(Math.Max(silence.Ticks, now - _withdrewAt));
                Replace(key, listedAt: now, Math.Max(since, now - silence.Ticks), hasTimedOut, now);
            }
            else if (_pauses.StartOfRecent(now, within: presence.LeaveGrace.Ticks + _options.SilenceMax.Ticks) is { } pausedAt)
            {
                // This process was just paused, so it knows only that the key was listed before the pause. Choose a rank below anything
                // that other nodes saw since then.
                var rank = Math.Max(since, pausedAt - presence.LeaveGrace.Ticks - _options.SilenceMax.Ticks);
                _table.Merge(key, new LastSeenValue(rank, At: Math.Max(since, pausedAt)), source: 0, now);
            }
            else if (reason is LeaveReason.NodeDown or LeaveReason.NodeLeft)
            {
                InferFromDeparture(presence, reason, since, now);
            }
            else if (!IsErasedTimeout(presence, reason, now) && !IsMovedLease(presence, reason))
            {
                AwaitReport(key, new SeenLeave(presence.Node, since, now), now);
            }
        }

        var needsFlush = !_isFlushScheduled;
        _isFlushScheduled = true;
        return needsFlush;
    }

    public void Receive(object message, IPartContext context)
    {
        switch (message)
        {
            case LeavesRecorded:
                context.Schedule(new FlushDue(), _options.FlushInterval);
                return;
            case FlushDue:
                _isFlushScheduled = false;
                _sync.SendChanges(context);
                break;
            case TickDue:
                Tick(context);
                break;
            case RotationDue:
                _isRotationScheduled = false;
                Share(_unreported.Rotate(), _utcNow());
                break;
            case TableMessageReceived(_, TableMessage.LastSeenPage) when _hasHandedOver:
                // These rows would be lost with this node. Without an acknowledgement, the sender passes them to its next neighbor.
                break;
            case TableMessageReceived(var from, TableMessage.LastSeenPage(var page)) when _sync.Accept(from, page, context):
                var now = _utcNow();
                foreach (var (key, departure) in page.Rows)
                    _table.Merge(key, departure, from.Incarnation.ProcessId, now);
                break;
            case GossipEffect.BecameSynced:
                _awaitsTransfer = true;
                if (!_sync.HasNeighborsTables)
                    context.Schedule(new TransferOverdue(), _options.TransferTimeout);
                break;
            case MembershipInput.WithdrawalRequested:
                _withdrewAt = _utcNow();
                break;
            case HandoverBegan(var shards):
                BeginHandover(shards, context);
                break;
            case ShardDepartures(var leaves, var timedOut):
                _awaitedShards--;
                if (Record(leaves, timedOut))
                    context.Schedule(new FlushDue(), _options.FlushInterval);
                break;
            case TransferOverdue or HandoverOverdue:
                break;
            case MembershipEffect effect:
                _silentNodes.Apply(effect, _utcNow());
                _sync.Receive(effect, context);
                if (effect is MembershipEffect.NodeDown or MembershipEffect.NodeRemoved)
                    Share(_unreported.All.Where(seen => !_sync.IsLive(seen.Value.Node)), _utcNow());
                break;
            default:
                _sync.Receive(message, context);
                break;
        }

        if (_awaitsTransfer && (_sync.HasNeighborsTables || message is TransferOverdue))
        {
            _awaitsTransfer = false;
            _backlog?.OnTransferEnded();
            context.Execute(new LastSeenLoaded(IsComplete: message is not TransferOverdue));
        }

        if (_awaitedShards is not null)
            ContinueHandover(isOverdue: message is HandoverOverdue, context);
        ScheduleTimers(context);
    }

    /// <summary>Records the leave of a presence whose node will not report it, because that node is gone.</summary>
    private void InferFromDeparture(Presence presence, LeaveReason? reason, long since, long now)
    {
        var key = presence.Key;
        var aliveAt = Math.Clamp(_silentNodes.SilentSince(presence.Node) ?? now, since, now);
        var listedAt = Math.Clamp(now - presence.LeaveGrace.Ticks - _options.SilenceMax.Ticks, since, aliveAt);

        // If the node has just reported this key in its handover, keep that time: it knew which connections were already lost.
        var rank = _table[key].Rank;
        if (reason != LeaveReason.NodeLeft || rank < since || Math.Abs(aliveAt - rank) > HandoverWithin)
            Replace(key, listedAt, aliveAt, hasTimedOut: aliveAt < now, now);
    }

    private bool IsReportOf(SeenLeave seen, LastSeenValue row) => seen.At <= row.LeftAt + SameLeaveWithin || IsTimeoutSeenLate(seen, row);

    // A timeout from well before the leave is either its report, if this node saw the leave late, or that of the user's other device. In
    // the second case, a later report would have replaced it once one is due, unless the user's node has fallen silent.
    private bool IsTimeoutSeenLate(SeenLeave seen, LastSeenValue row) =>
        row.IsTimeout
        && row.Rank >= seen.Since
        && seen.At <= row.LeftAt + _options.SilenceMax.Ticks
        && _utcNow() - seen.At > ReportDueWithin
        && _silentNodes.SilentSince(seen.Node) is null;

    private void AwaitReport(string key, SeenLeave leave, long now)
    {
        _unreported.Add(key, leave);
        if (!_sync.IsLive(leave.Node))
            Share([new(key, leave)], now);
        if (_unreported.CurrentGenerationCount >= _options.KeysMin)
            Share(_unreported.Rotate(), now);
    }

    private void BeginHandover(int shards, IPartContext context)
    {
        var request = new DeparturesRequested([.. _sync.LivePeers.Select(peer => peer.Incarnation.ProcessId)]);
        _awaitedShards = request.Staying.IsEmpty ? 0 : shards;
        for (var shard = 0; shard < _awaitedShards; shard++)
            context.Tell(Part.Shard0 + shard, request);
        context.Schedule(new HandoverOverdue(), _options.HandoverTimeout);
    }

    private void ContinueHandover(bool isOverdue, IPartContext context)
    {
        _sync.SendChanges(context);
        if (!isOverdue && (_awaitedShards > 0 || !_sync.IsAcknowledged(_table.Rows.Version)))
            return;

        (_awaitedShards, _hasHandedOver) = (null, true);
        context.Execute(new HandoverEnded());
    }

    // During an outage of the store, the backlog can hold departures that no longer fit into the table.
    private LastSeenValue DepartureOf(string key) => _table.Rows.Find(key)?.Value ?? _backlog?.DepartureOf(key) ?? default;

    private void Tick(IPartContext context)
    {
        _pauses.Tick(_utcNow());
        context.Schedule(new TickDue(), OwnPauses.TickInterval);
    }

    private void ScheduleTimers(IPartContext context)
    {
        if (!_pauses.IsTicking)
            Tick(context);

        if (!_isFlushScheduled && _sync.HasUnsentChanges)
        {
            _isFlushScheduled = true;
            context.Schedule(new FlushDue(), _options.FlushInterval);
        }

        if (!_isRotationScheduled && !_unreported.IsEmpty)
        {
            _isRotationScheduled = true;
            context.Schedule(new RotationDue(), _options.ReportTimeout);
        }
    }

    // The key was listed until now, so this departure outranks all that this node knows, whatever the clocks of other nodes say.
    private void Replace(string key, long listedAt, long aliveAt, bool hasTimedOut, long now)
    {
        // Another device of the user may have been active after this one fell silent.
        var known = _table[key];
        var at = known.At > aliveAt && known.At <= now ? known.At : aliveAt;

        // A time that was erased after the last sign of life stays erased, unless the tombstone is from a clock that runs ahead.
        if (hasTimedOut && known.ErasesSilenceSince(aliveAt) && known.Rank <= now + SameLeaveWithin)
            at = 0;
        _table.Merge(key, new LastSeenValue(Math.Clamp(known.Rank + 1, listedAt, UtcTicks.Max), at), source: 0, now);
    }

    // A handover is no sign of life. The time comes from the two holders, or from the leave of the new presence.
    private static bool IsMovedLease(Presence presence, LeaveReason? reason) => presence.Term > 0 && reason == LeaveReason.Replaced;

    // The timed-out user may have been erased after their last sign of life. Only their own node knows, so record nothing here.
    private bool IsErasedTimeout(Presence presence, LeaveReason? reason, long now) =>
        reason is LeaveReason.ConnectionLost or LeaveReason.LeaseExpired
        && _table[presence.Key] is { IsErased: true } erased
        && erased.Rank <= now + SameLeaveWithin
        && erased.Rank >= now - presence.LeaveGrace.Ticks - _options.SilenceMax.Ticks;

    /// <summary>Writes the times that this node observed to the table, unless the users' own nodes have reported these leaves.</summary>
    private void Share(IEnumerable<KeyValuePair<string, SeenLeave>> leaves, long now)
    {
        foreach (var (key, leave) in leaves)
        {
            if (leave.At <= _table[key].LeftAt + SameLeaveWithin)
                continue;

            // A live node's report is either on its way or has an earlier, better time. A node that is gone will never report.
            var listedAt = _sync.IsLive(leave.Node) ? leave.Since : Math.Max(leave.Since, leave.At - _options.SilenceMax.Ticks);
            _table.Merge(key, new LastSeenValue(listedAt, leave.At), source: 0, now);
        }
    }

    private sealed record FlushDue;

    private sealed record HandoverOverdue;

    private sealed record RotationDue;

    private sealed record TickDue;

    private sealed record TransferOverdue;
}

/// <summary>The input that follows <see cref="LastSeenPart.Record"/>, so that the part sends the changes.</summary>
internal sealed record LeavesRecorded : IPartMessage;

/// <summary>The effect that lets a new node become ready.</summary>
/// <param name="IsComplete">Whether it has the tables of its neighbours. If not, it has stopped waiting for them.</param>
internal sealed record LastSeenLoaded(bool IsComplete);
