using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.UserTracking;

/// <summary>
/// Sends what the callbacks of a <see cref="CallbackSubscriber{TBatch}"/> produce through the connection's outbox (its send queue). The
/// small messages of a batch are buffered, so that they leave in one socket write. They remain separate hub messages. Thread-safe.
/// </summary>
internal sealed class CallbackSource(HubConnectionContext connection, Outbox outbox, string topic)
    : OutboxSource(Overflow.Collapse, outbox.Budget.Presence)
{
    private const int BufferedBytesMax = 16 * 1024;

    private readonly Lock _gate = new();

    // Stateful reconnect counts each write to the connection as one message.
    private readonly bool _mayConcatenate = !HubSocket.HasStatefulReconnect(connection);
    private List<ReadOnlyMemory<byte>>? _buffered;
    private int _bufferedBytes;
    private bool _isBuffering;

    /// <summary>Completes when everything that was passed to the outbox has been written or discarded.</summary>
    public Task LastWrite { get; private set; } = Task.CompletedTask;

    /// <summary>Holds small messages back until <see cref="FlushAsync"/>.</summary>
    public void BeginBuffering() => _isBuffering = true;

    /// <returns>Completes when there is room for more.</returns>
    public Task SendAsync(InvocationMessage message)
    {
        if (IsEnded)
            return Task.CompletedTask;

        var bytes = connection.Protocol.GetMessageBytes(message);
        lock (_gate)
        {
            if (bytes.Length > SharedPayload.LargeBytes)
            {
                SendBuffered();
                return LastWrite = outbox.SendAsync(this, new LargeMessage(message, Serialized(bytes), bytes.Length));
            }

            (_buffered ??= []).Add(bytes);
            _bufferedBytes += bytes.Length;
            if (!_isBuffering || _bufferedBytes >= BufferedBytesMax)
                SendBuffered();
            return LastWrite;
        }
    }

    /// <summary>Sends the buffered messages, and stops buffering.</summary>
    public Task FlushAsync()
    {
        lock (_gate)
        {
            _isBuffering = false;
            SendBuffered();
            return LastWrite;
        }
    }

    public Task EndAsync() => outbox.EndAsync(this);

    public override CopyLimiter.Reservation ReserveWriteBuffer(SharedPayload payload) =>
        outbox.Budget.Copies.Reserve(outbox, topic, payload.Bytes);

    public override ValueTask WriteAsync(SharedPayload payload) =>
        outbox.WatchForStallAsync(
            payload is LargeMessage large ? large.WriteToAsync(connection) : WriteAllAsync((SmallMessages)payload),
            payload.Bytes
        );

    private async ValueTask WriteAllAsync(SmallMessages batch)
    {
        if (_mayConcatenate && batch.Messages.Count > 1)
        {
            await connection.WriteAsync(Serialized(batch.Concatenate())).ConfigureAwait(false);
            return;
        }

        foreach (var message in batch.Messages.TakeWhile(_ => !IsEnded))
            await connection.WriteAsync(Serialized(message)).ConfigureAwait(false);
    }

    private void SendBuffered()
    {
        if (_buffered is null)
            return;

        var batch = new SmallMessages(_buffered, _bufferedBytes);
        (_buffered, _bufferedBytes) = (null, 0);
        LastWrite = outbox.SendAsync(this, batch);
    }

    private SerializedHubMessage Serialized(ReadOnlyMemory<byte> bytes) => new([new SerializedMessage(connection.Protocol.Name, bytes)]);

    private sealed class SmallMessages(List<ReadOnlyMemory<byte>> messages, int bytes) : SharedPayload(bytes)
    {
        public List<ReadOnlyMemory<byte>> Messages => messages;

        public byte[] Concatenate()
        {
            var (all, offset) = (new byte[Bytes], 0);
            foreach (var message in messages)
            {
                message.CopyTo(all.AsMemory(offset));
                offset += message.Length;
            }

            return all;
        }
    }

    /// <summary>
    /// Holds its encoding weakly and encodes again if needed, because thousands of large user lists can be queued at once.
    /// </summary>
    private sealed class LargeMessage(InvocationMessage message, SerializedHubMessage encoded, int bytes) : SharedPayload(bytes)
    {
        private readonly WeakReference<SerializedHubMessage> _encoded = new(encoded);

        // While queued, it uses none of the node's memory pool for presence. Many queued lists would fill that pool, which delays and
        // merges the diffs of all topics. While it is written, ReserveWriteBuffer accounts for its memory.
        protected override long PooledBytes => 0;

        public ValueTask WriteToAsync(HubConnectionContext connection) =>
            _encoded.TryGetTarget(out var kept) ? connection.WriteAsync(kept) : connection.WriteAsync(message);
    }
}
