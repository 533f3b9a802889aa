namespace PresenceTracker.SignalR.Sending;

/// <summary>The send queue of one connection. It writes one payload at a time. Thread-safe.</summary>
/// <remarks>
/// A source produces payloads, and writes each to the transport when asked. Its <see cref="Overflow"/> policy selects a lane (a FIFO
/// queue): <c>Collapse</c> for presence changes, <c>ReportGap</c> for topic messages, <c>Disconnect</c> for SignalR backplane messages.
/// The lanes are served round-robin, so that a backlog of messages does not delay presence. Outbox.Overflow.cs handles a full queue.
/// It sets no timer per payload, because writing to clients takes most of a busy server's CPU time. See <see cref="StallMonitor"/>.
/// </remarks>
/// <param name="owner">The connection's session. Null in an application that uses only the backplane, which has no sessions.</param>
internal sealed partial class Outbox(long bytesMax, IOutboxOwner? owner, TimeProvider time) : IThreadPoolWorkItem
{
    private const int LaneCount = (int)Overflow.Disconnect + 1;

    // A lane that has grown larger is trimmed when it is empty.
    private const int KeptEntriesMax = 64;

    private readonly Lock _gate = new();
    private readonly Lane?[] _lanes = new Lane?[LaneCount];
    private volatile OutboxEntry? _current;
    private int _lastLane;

    // Whether the write loop is running or scheduled.
    private bool _isRunning;
    private bool _isClosed;

    /// <summary>Whether a write is in progress. If not, anything that is queued waits for this node and not for the client.</summary>
    public bool IsWriting => _current is not null;

    public SendBudget Budget => owner!.Budget;

    public long? Progress => owner!.WriteProgress;

    /// <summary>Lets the system buffer the rest of the current write despite an <see cref="UnsentBytesLimit"/>.</summary>
    public Action? LiftUnsentLimit { get; set; }

    /// <summary>Writes or queues a payload. It is discarded if its source has ended, or as described for <see cref="Close"/>.</summary>
    /// <param name="finished">Completed when the payload has been written, discarded or rejected.</param>
    /// <returns>False only if the source's <see cref="Overflow"/> policy rejected it. A discarded payload counts as accepted.</returns>
    public bool TrySend(OutboxSource source, SharedPayload payload, TaskCompletionSource? finished = null)
    {
        lock (_gate)
        {
            // Two kinds of presence payload cannot pile up, and so are exempt from the connection's limit: a source's only pending payload,
            // if other connections share it, and a payload whose sender awaits the write.
            var isCounted = source.Overflow != Overflow.Collapse || ((source.Pending > 0 || payload.IsUnshared) && finished is null);
            var isDiscarded = source.IsEnded || (_isClosed && source.Overflow != Overflow.Disconnect);
            if (isDiscarded || (isCounted && !TryMakeRoom(source, payload)))
            {
                finished?.SetResult();
                return isDiscarded;
            }

            if (!isCounted && finished is null && !payload.IsLarge && !_isRunning && LaneOf(source.Overflow).Count == 0)
                BeginDirectWrite(source);
            else if (!Enqueue(new OutboxEntry(source) { IsCounted = isCounted, Finished = finished }, payload))
                return true;

            _isRunning = true;
        }

        _ = WriteAsync(payload, isInline: true);
        return true;
    }

    /// <summary>Queues a notice that topic messages may be lost (an entry with no payload), unless the source has one waiting.</summary>
    public void ReportGap(OutboxSource source)
    {
        lock (_gate)
        {
            if (source.IsEnded || _isClosed)
                return;

            AppendGap(source);
            Schedule();
        }
    }

    /// <summary>Sends a presence payload even if the queue is full. The caller awaits the task before it sends more.</summary>
    /// <returns>Completes when the payload has been written or discarded.</returns>
    public Task SendAsync(OutboxSource source, SharedPayload payload)
    {
        var finished = NewSignal();
        TrySend(source, payload, finished);
        return finished.Task;
    }

    /// <summary>Queues a write whose payload is created once the client is ready for it. Its lane waits for <see cref="Fill"/>.</summary>
    /// <returns>Null if the source or the connection has ended.</returns>
    public OutboxEntry? AddPlaceholder(OutboxSource source)
    {
        lock (_gate)
        {
            if (_isClosed || source.IsEnded)
                return null;

            var placeholder = new OutboxEntry(source) { Reached = NewSignal(), Finished = NewSignal() };
            Append(placeholder);
            Schedule();
            return placeholder;
        }
    }

    /// <param name="payload">Null if there is nothing to write after all.</param>
    public void Fill(OutboxEntry placeholder, SharedPayload? payload)
    {
        lock (_gate)
        {
            if (payload is null)
                Discard(placeholder.Source.Overflow, entry => entry == placeholder);
            else if (!placeholder.Finished!.Task.IsCompleted)
                Hold(placeholder, payload);
            Schedule();
        }
    }

    /// <summary>Discards the queued payloads of a source, and all later ones.</summary>
    /// <returns>Completes when no write for the source is in progress. Never fails.</returns>
    public Task EndAsync(OutboxSource source)
    {
        lock (_gate)
        {
            source.IsEnded = true;
            if (source.Pending > 0)
                Discard(source.Overflow, entry => entry.Source == source);
            return _current is { } current && current.Source == source ? (current.Finished ??= NewSignal()).Task : Task.CompletedTask;
        }
    }

    /// <summary>Discards presence and topic messages, now and later. The backplane's messages do not depend on the session.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            Discard(Overflow.Collapse, _ => true);
            Discard(Overflow.ReportGap, _ => true);
        }
    }

    /// <summary>Logs the failure and closes the connection.</summary>
    public void Fail(Exception failure) => owner!.OnSendFailed(failure);

    /// <summary>Awaits a write to the transport. The endpoint passes each one through here, so that a stall is noticed.</summary>
    /// <param name="bytes">Its size, if it is written in one piece.</param>
    public ValueTask WatchForStallAsync(ValueTask write, long bytes = 0) =>
        write.IsCompleted || owner is null ? write : Budget.Stalls.WatchAsync(this, write, bytes);

    void IThreadPoolWorkItem.Execute()
    {
        if (Advance(isInline: false, out var payload))
            _ = WriteAsync(payload, isInline: false);
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Topic messages arrive on the tracker's delivery thread, which must not do the writing. A large write completes later, and must not
    // continue in the context of an actor or a Blazor circuit, which may end first.
    private static bool MayWriteInline(OutboxSource source, SharedPayload payload) =>
        source.Overflow != Overflow.ReportGap
        && (!payload.IsLarge || (SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default));

    /// <returns>Whether the entry has become current, so that the caller must write it.</returns>
    private bool Enqueue(OutboxEntry entry, SharedPayload payload)
    {
        var lane = Append(entry);
        Hold(entry, payload);
        if (payload is SharedMessage { IsReplaceable: true })
            _newReplaceableBytes += payload.QueuedBytes;
        if (!_isRunning && lane.Count == 1 && MayWriteInline(entry.Source, payload))
            return TryBeginWrite(lane);

        Schedule();
        return false;
    }

    // The usual diff for an idle connection bypasses the lane, and its payload is held only if the write has to wait. It so stores no new
    // object in the connection, which would lengthen GC pauses. See decision 22 in docs/internals/decisions.md.
    private void BeginDirectWrite(OutboxSource source)
    {
        var entry = source.DirectEntry ??= new OutboxEntry(source);
        (entry.Finished, _current, _lastLane) = (null, entry, (int)source.Overflow);
        LaneOf(source.Overflow).Pending++;
        source.Pending++;
    }

    /// <summary>The write loop. Never fails.</summary>
    /// <param name="isInline">Whether it was started by a sender, which writes only its own payload.</param>
    private async Task WriteAsync(SharedPayload? payload, bool isInline)
    {
        do
        {
            try
            {
                var source = _current!.Source;
                var writing = payload is null ? source.ReportGapAsync() : source.WriteAsync(payload);
                if (!writing.IsCompleted && _current == source.DirectEntry)
                {
                    lock (_gate)
                        Hold(_current!, payload!);
                }

                await writing.ConfigureAwait(false);
            }
            catch (Exception failure)
            {
                Fail(failure);
            }
        } while (Advance(isInline, out payload));
    }

    /// <summary>Finishes the current entry, and makes the next one current.</summary>
    /// <returns>False if the write loop must end.</returns>
    private bool Advance(bool isInline, out SharedPayload? payload)
    {
        lock (_gate)
        {
            if (_current is { } written)
                Finish(written);
            _current = null;
            for (var step = 1; step <= LaneCount && !isInline; step++)
            {
                if (_lanes[(_lastLane + step) % LaneCount] is not { Count: > 0 } lane)
                    continue;

                payload = lane.Peek().Payload;
                if (TryBeginWrite(lane))
                    return true;
            }

            (_isRunning, payload) = (false, null);
            if (isInline)
                Schedule();
            return false;
        }
    }

    /// <summary>Makes the lane's first entry current. False if it must wait; an unfilled placeholder then signals its creator.</summary>
    private bool TryBeginWrite(Lane lane)
    {
        var entry = lane.Peek();
        if (entry is { Reached: { } reached, Payload: null })
        {
            reached.TrySetResult();
            return false;
        }

        // The write may copy a large payload into a buffer of this connection. Reserve memory for that copy, and resume when it is granted.
        if (entry is { Payload.IsLarge: true, Copy: null })
        {
            entry.Copy = entry.Source.ReserveWriteBuffer(entry.Payload);
            if (entry.Copy is { Task.IsCompleted: false })
                entry.Copy.Task.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(Schedule);
        }

        if (entry.Copy is { Task.IsCompleted: false })
            return false;

        (_current, _lastLane, lane.ProgressAt) = (lane.Dequeue(), (int)entry.Source.Overflow, time.GetTimestamp());
        if (lane is { Count: 0, Capacity: > KeptEntriesMax })
            lane.TrimExcess();
        if (entry.Payload is null)
            entry.Source.HasGap = false;

        // A backplane message can exceed the queue's limit, so stop counting it now. The memory reserved for its copy still covers it.
        if (entry.Source.Overflow == Overflow.Disconnect)
            ReleasePayload(entry);
        return true;
    }

    private void Schedule()
    {
        lock (_gate)
        {
            if (_isRunning || !Array.Exists(_lanes, static lane => lane?.Count > 0))
                return;

            _isRunning = true;
            if (Array.Exists(_lanes, static lane => lane?.Count > 0 && lane.Peek().Payload is { IsLarge: true }))
                LargeWriteQueue.Enqueue(this);
            else
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private Lane LaneOf(Overflow overflow) => _lanes[(int)overflow] ??= new Lane();

    private Lane Append(OutboxEntry entry)
    {
        var lane = LaneOf(entry.Source.Overflow);
        entry.QueuedAt = time.GetTimestamp();
        if (lane.Pending++ == 0)
            lane.ProgressAt = entry.QueuedAt;
        entry.Source.Pending++;
        lane.Enqueue(entry);
        return lane;
    }

    private void Discard(Overflow overflow, Func<OutboxEntry, bool> isDiscarded)
    {
        var lane = _lanes[(int)overflow];
        for (var left = lane?.Count ?? 0; left > 0; left--)
        {
            var entry = lane!.Dequeue();
            if (isDiscarded(entry))
                Finish(entry);
            else
                lane.Enqueue(entry);
        }

        // The lane may have been waiting for a discarded entry.
        Schedule();
    }

    private void Finish(OutboxEntry entry)
    {
        ReleasePayload(entry);
        entry.Copy?.Dispose();
        entry.Source.Pending--;
        LaneOf(entry.Source.Overflow).Pending--;
        entry.Finished?.SetResult();
        entry.Reached?.TrySetResult();
    }

    // Counts the payload against the node's memory (once, however many connections share it) and, if IsCounted, this connection's limit.
    private void Hold(OutboxEntry entry, SharedPayload payload)
    {
        entry.Payload = payload;
        payload.Hold(entry.Source.Pool);
        if (entry.IsCounted)
            LaneOf(entry.Source.Overflow).Bytes += payload.QueuedBytes;
    }

    private void ReleasePayload(OutboxEntry entry)
    {
        if (entry.Payload is not { } payload)
            return;

        entry.Payload = null;
        payload.Release(entry.Source.Pool);
        if (entry.IsCounted)
            LaneOf(entry.Source.Overflow).Bytes -= payload.QueuedBytes;
    }

    private sealed class Lane() : Queue<OutboxEntry>(capacity: 1)
    {
        /// <summary>The number of entries that are queued or being written.</summary>
        public int Pending { get; set; }

        /// <summary>The size of the payloads that count against the connection's limit.</summary>
        public long Bytes { get; set; }

        /// <summary>The timestamp at which its last write began, or at which it stopped being idle.</summary>
        public long ProgressAt { get; set; }
    }
}
