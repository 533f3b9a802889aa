using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.SignalR.Backplane.Schema;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>
/// Sends hub messages to one connection through its send queue, the <see cref="Outbox"/>. It never skips a message: if too many wait, the
/// connection is closed with a reason. All connections share the node's <see cref="BackplaneBudget"/>, which reads the properties here to
/// slow senders down and to choose whom to disconnect. SignalR copies a message for each recipient, so a large one first reserves memory
/// from that budget. Messages to one group, user or connection (a lane) get only a share of that memory. Thread-safe.
/// </summary>
internal sealed class BackplaneClient : OutboxSource
{
    // Progress counts in steps of this size, so that a trickle does not look like a client that keeps up.
    private const int ProgressBytes = 1024 * 1024;

    // How long a slow client has to read the close message. SignalR itself ends a connection that reads nothing for 10 to 15 s.
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(30);

    private readonly BackplaneBudget _budget;
    private readonly Outbox _outbox;
    private volatile Task _directWrite = Task.CompletedTask;
    private long _progressAt;
    private long _bytesSinceProgress;
    private bool _hasWaitedForCopy;
    private bool _isClosed;

    public BackplaneClient(HubConnectionContext connection, BackplaneBudget budget)
        : base(Overflow.Disconnect, budget.Messages)
    {
        (Connection, _budget) = (connection, budget);

        // With AddPresence, the connection's session has already created the outbox.
        _outbox = connection.Features.Get<Outbox>() ?? new Outbox(budget.ClientBytesMax, owner: null, budget.Time);
        budget.Add(this);
        ClientActivity.Current?.Live?.Hub = connection;
    }

    public HubConnectionContext Connection { get; }

    public long Bytes => _outbox.BytesOf(Overflow);

    // With a small heap, the budget of the node would be full before half of one queue is.
    public bool IsBacklogged => Bytes >= Math.Min(_budget.ClientBytesMax / 2, _budget.Messages.Max / 4);

    public bool IsFull => _outbox.IsBackplaneFull;

    public bool IsWriting => _outbox.IsWriting;

    /// <summary>When the client completed its last MiB, or began to lag. If memory runs out, the earliest are disconnected first.</summary>
    public long ProgressAt => Volatile.Read(ref _progressAt);

    public void Send(OutgoingMessage message)
    {
        if (TryWriteDirectly(message) is null)
            Enqueue(message, finished: null);
    }

    /// <inheritdoc cref="SendAsync(EncodedMessage)"/>
    public async Task SendAsync(HubMessage message) =>
        await SendAsync(HubMessageCodec.Encode(Connection.Protocol, message)).ConfigureAwait(false);

    /// <summary>Sends a message to this client only. Like the Redis backplane, it waits, so that the sender gets backpressure.</summary>
    /// <returns>Completes when the message has been written, or the connection has ended.</returns>
    public Task SendAsync(EncodedMessage encoded)
    {
        _budget.FreeMemoryIfFull();
        var message = new OutgoingMessage(encoded, lane: Connection.ConnectionId);
        if (TryWriteDirectly(message) is { } write)
            return write;

        var finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Enqueue(message, finished);
        return finished.Task;
    }

    /// <summary>Discards the queued messages, and all later ones.</summary>
    /// <returns>False if it was closed already.</returns>
    public bool Close()
    {
        _ = _outbox.EndAsync(this);
        _budget.Remove(this);
        return !Interlocked.Exchange(ref _isClosed, true);
    }

    /// <summary>Discards the queued messages, and closes the connection so that the client finds out and reconnects.</summary>
    /// <param name="option">The name of the option whose limit was exceeded, for the log and the close message.</param>
    public void Disconnect(string option)
    {
        if (!Close())
            return;

        _budget.Disconnected(Connection.ConnectionId, option);
        _budget.Background.Observe(nameof(BackplaneClient), Task.Run(() => CloseConnectionAsync(option)));
    }

    public override CopyLimiter.Reservation ReserveWriteBuffer(SharedPayload payload)
    {
        var copy = _budget.Copies.Reserve(this, ((OutgoingMessage)payload).Lane, payload.Bytes);
        _hasWaitedForCopy = !copy.Task.IsCompleted;
        return copy;
    }

    public override async ValueTask WriteAsync(SharedPayload payload)
    {
        if (payload.IsLarge)
        {
            _budget.CopyStartedAt = _budget.Time.GetTimestamp();

            // The wait for memory was caused by other clients, so it must not make this one look stalled.
            if (_hasWaitedForCopy)
                RecordProgress();
        }

        // SignalR itself logs a failed write, and ends the connection.
        var write = _outbox.WatchForStallAsync(Connection.WriteAsync(((OutgoingMessage)payload).Serialized), payload.Bytes);
        await write.AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if ((_bytesSinceProgress += payload.Bytes) >= ProgressBytes)
            RecordProgress();
    }

    // SignalR writes a hub call's result itself. If a message waited in the outbox behind a presence diff, it would arrive after the result
    // of the hub call that sent it. So without a backlog, a small message goes straight to SignalR, which keeps its writes in order.
    private Task? TryWriteDirectly(OutgoingMessage message) =>
        Pending > 0 || IsEnded || message.IsLarge || !_directWrite.IsCompleted ? null : _directWrite = WriteAsync(message).AsTask();

    private void Enqueue(OutgoingMessage message, TaskCompletionSource? finished)
    {
        if (Pending == 0)
            RecordProgress();
        if (!_outbox.TrySend(this, message, finished))
            Disconnect(nameof(PresenceHubOptions.ConnectionQueueBytesMax));
    }

    private void RecordProgress()
    {
        _bytesSinceProgress = 0;
        Volatile.Write(ref _progressAt, _budget.Time.GetTimestamp());
    }

    private async Task CloseConnectionAsync(string option)
    {
        var reason = $"The client did not read fast enough and has missed messages (option: {option}).";
        var write = Connection.WriteAsync(new CloseMessage(reason, allowReconnect: true)).AsTask();
        await write.WaitAsync(CloseTimeout, _budget.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!Connection.ConnectionAborted.IsCancellationRequested)
            HubClient.End(Connection.Features, Connection.Abort);
    }
}
