using System.Diagnostics;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>
/// Writes hub messages to one connection, in order. Messages that the client is not ready for wait here, so a slow client does not delay
/// the others. It never skips a message: if its queue exceeds a limit, the connection is closed with a reason. Thread-safe.
/// </summary>
internal sealed class ClientQueue(HubConnectionContext connection, BackplaneBudget budget)
{
    // Progress counts in steps of this size, so that a trickle does not look like a client that keeps up.
    private const int ProgressBytes = 1024 * 1024;

    // SignalR itself ends a connection that reads nothing for 10 to 15 s. A client that reads slowly gets this long to reach the reason.
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private Queue<(OutgoingMessage Message, TaskCompletionSource? Written)>? _queue;
    private long _bytes;
    private long _progressAt;
    private long _bytesSinceProgress;
    private bool _isClosed;
    private volatile bool _isWriting;

    // Whether new messages must go through the queue. Stays set once the queue is closed.
    private volatile bool _isBusy;

    public HubConnectionContext Connection => connection;

    public long Bytes => Volatile.Read(ref _bytes);

    public bool IsBacklogged => Bytes >= budget.ClientBytesMax / 2;

    /// <summary>Whether one more message would close the connection.</summary>
    public bool IsFull
    {
        get
        {
            // The first message is about to be written. It does not count, so that the limit holds several of the largest.
            lock (_gate)
                return _queue is { Count: > 0 } && _bytes - _queue.Peek().Message.Bytes >= budget.ClientBytesMax;
        }
    }

    /// <summary>Whether the queue waits for the client. Otherwise it waits for this node's budget for copies.</summary>
    public bool IsWriting => _isWriting;

    /// <summary>The <see cref="Stopwatch"/> timestamp at which the client completed its last MiB, or began to lag.</summary>
    public long ProgressAt => Volatile.Read(ref _progressAt);

    public void Send(OutgoingMessage message)
    {
        if (WriteDirectly(message) is null)
            Enqueue(message, written: null);
    }

    /// <inheritdoc cref="SendAsync(SerializedMessage)"/>
    public async Task SendAsync(HubMessage message) =>
        await SendAsync(new SerializedMessage(connection.Protocol.Name, connection.Protocol.GetMessageBytes(message)));

    /// <summary>Sends a message to this client only. Like the Redis backplane, it waits, so that the sender gets backpressure.</summary>
    /// <returns>Completes when the message has been written, or the connection has ended.</returns>
    public Task SendAsync(SerializedMessage encoded)
    {
        budget.ShedIfFull();
        var message = new OutgoingMessage(encoded, lane: connection.ConnectionId);
        if (WriteDirectly(message) is { } write)
            return write;

        var written = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Enqueue(message, written);
        return written.Task;
    }

    /// <summary>Discards the queued messages, and all later ones.</summary>
    /// <returns>False if the queue was closed already.</returns>
    public bool Close()
    {
        lock (_gate)
        {
            if (_isClosed)
                return false;

            _isClosed = _isBusy = true;
            while (_queue?.Count > 0)
                Dequeue().Written?.SetResult();
            return true;
        }
    }

    /// <summary>Discards the queued messages, and closes the connection so that the client finds out and reconnects.</summary>
    /// <param name="option">The limit that was exceeded.</param>
    public void Disconnect(string option)
    {
        if (!Close())
            return;

        budget.Disconnected(connection.ConnectionId, option);
        var reason = $"The client did not read fast enough and has missed messages (option: {option}).";
        ThreadPool.UnsafeQueueUserWorkItem(static state => _ = state.Queue.EndAsync(state.reason), (Queue: this, reason), false);
    }

    /// <returns>Null if the message must be queued.</returns>
    private Task? WriteDirectly(OutgoingMessage message)
    {
        if (_isBusy || message.IsLarge)
            return null;

        // Never pass a caller's token: SignalR aborts a connection whose write is canceled.
        var write = connection.WriteAsync(message.Serialized, CancellationToken.None);
        if (write.IsCompletedSuccessfully)
            return Task.CompletedTask;

        var pending = write.AsTask();
        bool isIdle;
        lock (_gate)
            isIdle = TryBecomeBusy();
        if (isIdle)
            StartWriter(after: pending);
        return pending;
    }

    private void Enqueue(OutgoingMessage message, TaskCompletionSource? written)
    {
        lock (_gate)
        {
            if (_isClosed || IsFull)
            {
                // Under the lock, so that no later message is accepted.
                Disconnect(nameof(PresenceHubOptions.ConnectionQueueBytesMax));
                written?.SetResult();
                return;
            }

            (_queue ??= new()).Enqueue((message, written));
            _bytes += message.Bytes;
            message.Hold(budget.Messages);
            if (!TryBecomeBusy())
                return;
        }

        StartWriter(after: Task.CompletedTask);
    }

    private bool TryBecomeBusy()
    {
        if (_isBusy)
            return false;

        (_isBusy, _progressAt, _bytesSinceProgress) = (true, Stopwatch.GetTimestamp(), 0);
        budget.Add(this);
        return true;
    }

    // Starts on the sender's thread, so that the hub call's result does not overtake the message. But it must not continue in the context
    // of an actor or a Blazor circuit, which may end first.
    private void StartWriter(Task after)
    {
        if (SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default)
            _ = WriteAllAsync(after);
        else
            ThreadPool.UnsafeQueueUserWorkItem(static state => _ = state.Queue.WriteAllAsync(state.after), (Queue: this, after), false);
    }

    private async Task WriteAllAsync(Task after)
    {
        await AwaitClientAsync(after);
        while (Peek() is ({ } lane, var bytes))
        {
            try
            {
                // SignalR copies a message into the connection's pipe, and the write completes when the transport has sent it.
                using var copy = bytes > SharedPayload.LargeBytes ? await ReserveCopyAsync(lane, bytes) : null;
                await WriteNextAsync();
            }
            catch (OperationCanceledException)
            {
                Close();
            }
        }
    }

    private async Task<IDisposable> ReserveCopyAsync(string lane, long bytes)
    {
        var reserving = budget.Copies.ReserveAsync(this, lane, bytes, connection.ConnectionAborted);
        var hasWaited = !reserving.IsCompleted;
        var copy = await reserving;

        // The wait was caused by other clients, so it must not make this one look stalled.
        if (hasWaited)
            Volatile.Write(ref _progressAt, Stopwatch.GetTimestamp());
        return copy;
    }

    /// <summary>Describes the next message, or ends the writer. The message stays queued, so that closing frees it.</summary>
    private (string? Lane, long Bytes) Peek()
    {
        lock (_gate)
        {
            if (_queue?.TryPeek(out var next) == true)
                return (next.Message.Lane, next.Message.Bytes);

            budget.Remove(this);
            (_queue, _isBusy) = (null, _isClosed);
            return default;
        }
    }

    private async Task WriteNextAsync()
    {
        (OutgoingMessage Message, TaskCompletionSource? Written) next;
        lock (_gate)
        {
            if (_isClosed)
                return;

            next = Dequeue();
        }

        if (next.Message.IsLarge)
            budget.CopyStartedAt = Stopwatch.GetTimestamp();

        await AwaitClientAsync(connection.WriteAsync(next.Message.Serialized).AsTask());
        next.Written?.SetResult();
        if ((_bytesSinceProgress += next.Message.Bytes) < ProgressBytes)
            return;

        _bytesSinceProgress = 0;
        Volatile.Write(ref _progressAt, Stopwatch.GetTimestamp());
    }

    // SignalR ends a connection whose write fails.
    private async Task AwaitClientAsync(Task write)
    {
        _isWriting = true;
        await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _isWriting = false;
    }

    private (OutgoingMessage Message, TaskCompletionSource? Written) Dequeue()
    {
        var entry = _queue!.Dequeue();
        _bytes -= entry.Message.Bytes;
        entry.Message.Release(budget.Messages);
        return entry;
    }

    private async Task EndAsync(string reason)
    {
        var write = connection.WriteAsync(new CloseMessage(reason, allowReconnect: true)).AsTask();
        await write.WaitAsync(CloseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!connection.ConnectionAborted.IsCancellationRequested)
            HubClient.End(connection.Features, connection.Abort);
    }
}
