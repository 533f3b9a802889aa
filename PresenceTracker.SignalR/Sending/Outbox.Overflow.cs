namespace PresenceTracker.SignalR.Sending;

// What happens when a connection's send queue is full. Each producer (source) has an overflow policy, and each policy a queue (lane).
// Collapse rejects a presence diff, which its source merges into a later one. ReportGap drops the queued topic messages and notifies the
// client. Disconnect closes the connection, because SignalR backplane messages must not be skipped. The owner is the connection's session.
// All connections also share the node's memory limit (Budget). When topic messages fill it, the budget picks connections by WaitingSince
// and FirstMessage, and calls TryDropUnwritten or DropBacklog. Only Evict, which disconnects, can free a message that is partly written.
internal sealed partial class Outbox
{
    // A client that keeps up also has a backlog after a burst, but only briefly.
    private static readonly TimeSpan BehindAfter = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan WarnAfter = TimeSpan.FromSeconds(10);

    private static readonly Refusal Evicted = new(
        PresenceErrorCode.SlowConsumer,
        "The client read too slowly while the node's send queues were full (option: NodeQueueBytesMax)."
    );

    // Queued since ReplaceOutdated last scanned the lane.
    private long _newReplaceableBytes;

    public static Refusal TooSlow { get; } =
        new(
            PresenceErrorCode.SlowConsumer,
            "The client did not read fast enough and has missed messages (option: ConnectionQueueBytesMax)."
        );

    /// <summary>The size of the waiting diffs and topic messages, which share a limit. The backplane has its own.</summary>
    public long Bytes => BytesOf(Overflow.Collapse) + BytesOf(Overflow.ReportGap);

    /// <summary>The timestamp of the last progress with topic messages.</summary>
    public long WaitingSince => _lanes[(int)Overflow.ReportGap]?.ProgressAt ?? 0;

    /// <summary>How long the oldest queued entry has waited.</summary>
    public TimeSpan BacklogAge => _lanes.Max(AgeOf);

    /// <summary>Whether replaceable messages are treated like any other.</summary>
    public bool KeepsOutdated { get; set; }

    public bool HasPendingPresence => _lanes[(int)Overflow.Collapse] is { Pending: > 0 } or { Bytes: > 0 };

    /// <summary>The topic message that is being written, or is next; null if there is none.</summary>
    public SharedPayload? FirstMessage
    {
        get
        {
            lock (_gate)
                return PartlyWrittenMessage ?? NextOf(Overflow.ReportGap);
        }
    }

    /// <summary>Whether one more backplane message would close the connection.</summary>
    public bool IsBackplaneFull
    {
        get
        {
            // The next message does not count, so that the limit holds several of the largest.
            lock (_gate)
                return BytesOf(Overflow.Disconnect) - NextOf(Overflow.Disconnect)?.QueuedBytes >= bytesMax;
        }
    }

    private bool HasLargeBacklog => BytesOf(Overflow.ReportGap) - (FirstMessage?.Bytes ?? 0) > SharedPayload.LargeBytes;

    private long FreeBytes => bytesMax - owner!.RetainedBytes - Bytes;

    private SharedPayload? PartlyWrittenMessage => _current is { Source.Overflow: Overflow.ReportGap } entry ? entry.Payload : null;

    public long BytesOf(Overflow overflow) => _lanes[(int)overflow]?.Bytes ?? 0;

    /// <summary>Counts a diff against the memory limits although it waits elsewhere: in the queue of a multi-topic event stream.</summary>
    /// <returns>False if there is no room: the diff must be merged into a later one.</returns>
    public bool TryReserveForDiff(SharedPayload diff)
    {
        lock (_gate)
        {
            if (!HasRoomForDiff(diff))
                return false;

            LaneOf(Overflow.Collapse).Bytes += diff.QueuedBytes;
        }

        diff.Hold(Budget.Presence);
        return true;
    }

    public void ReleaseDiff(SharedPayload diff)
    {
        lock (_gate)
            LaneOf(Overflow.Collapse).Bytes -= diff.QueuedBytes;
        diff.Release(Budget.Presence);
    }

    /// <summary>Called several times per second while a write waits for the client.</summary>
    public void CheckBacklog()
    {
        var age = AgeOf(_lanes[(int)Overflow.ReportGap]);
        if (age >= BehindAfter)
            ReplaceOutdated();
        if (age >= WarnAfter)
            owner!.OnOldBacklog(age);
    }

    /// <summary>Removes the queued messages that later ones replace.</summary>
    public void ReplaceOutdated()
    {
        lock (_gate)
        {
            // Scan only if that can free an eighth, so that a long backlog of other messages is not scanned again and again.
            if (KeepsOutdated || _newReplaceableBytes <= BytesOf(Overflow.ReportGap) / 8)
                return;

            _newReplaceableBytes = 0;
            HashSet<OutboxEntry> moved = [];
            foreach (var (outdated, later) in MessageReplacements.In(LaneOf(Overflow.ReportGap)))
            {
                ReleasePayload(outdated);
                Hold(outdated, later.Payload!);
                moved.Add(later);
            }

            Discard(Overflow.ReportGap, moved.Contains);
            owner!.OnMessagesReplaced(moved.Count);
        }
    }

    public SharedMessage[] ListMessages()
    {
        lock (_gate)
            return [.. LaneOf(Overflow.ReportGap).Select(entry => entry.Payload).OfType<SharedMessage>()];
    }

    public bool TryDropUnwritten()
    {
        lock (_gate)
        {
            if (PartlyWrittenMessage is not null)
                return false;

            DropMessages();
            return true;
        }
    }

    /// <summary>The node is short of memory: drops the topic messages if the client has stalled, or many bytes wait in line.</summary>
    public void DropBacklog()
    {
        var isStalled = Budget.Stalls.IsStalled(this);
        lock (_gate)
        {
            if (HasLargeBacklog)
                ReplaceOutdated();
            if (isStalled || HasLargeBacklog)
                DropMessages();
        }
    }

    /// <summary>Disconnects the client without waiting for it, because it holds memory that other clients need.</summary>
    public void Evict()
    {
        Close();
        lock (_gate)
        {
            // Release it now, or further clients would be evicted for the same bytes while this write is being aborted.
            if (_current is { } current)
                ReleasePayload(current);
        }

        ThreadPool.UnsafeQueueUserWorkItem(static session => session.Drop(Evicted), owner!, preferLocal: false);
    }

    /// <summary>Applies the source's policy if the payload does not fit. Returns whether to queue the payload.</summary>
    private bool TryMakeRoom(OutboxSource source, SharedPayload payload)
    {
        switch (source.Overflow)
        {
            case Overflow.Collapse:
                return HasRoomForDiff(payload);

            // A connection without queued messages accepts one of any size.
            case Overflow.ReportGap when BytesOf(Overflow.ReportGap) > 0 && payload.QueuedBytes > FreeBytes:
                ReplaceOutdated();
                if (payload.QueuedBytes > FreeBytes)
                    DropMessages();
                return true;

            // Ended under the lock, so that no later message is accepted.
            case Overflow.Disconnect when IsBackplaneFull:
                _ = EndAsync(source);
                return false;
            default:
                return true;
        }
    }

    private bool HasRoomForDiff(SharedPayload diff) =>
        BytesOf(Overflow.Collapse) + diff.QueuedBytes <= owner!.DiffBytesMax && diff.QueuedBytes <= FreeBytes && !Budget.Presence.IsFull;

    private TimeSpan AgeOf(Lane? lane)
    {
        lock (_gate)
            return lane is { Count: > 0 } ? time.GetElapsedTime(lane.Peek().QueuedAt) : TimeSpan.Zero;
    }

    private SharedPayload? NextOf(Overflow overflow) => _lanes[(int)overflow] is { Count: > 0 } lane ? lane.Peek().Payload : null;

    /// <summary>Replaces the queued topic messages with one gap notice for each of their sources.</summary>
    private void DropMessages()
    {
        var dropped = LaneOf(Overflow.ReportGap).Where(entry => entry.Payload is not null).ToList();
        if (dropped.Count == 0)
            return;

        foreach (var entry in dropped)
            AppendGap(entry.Source);

        Discard(Overflow.ReportGap, entry => entry.Payload is not null);
        owner!.OnMessagesDropped(dropped.Count);
    }

    private void AppendGap(OutboxSource source)
    {
        if (!source.HasGap)
            Append(new OutboxEntry(source));
        source.HasGap = true;
    }
}
