using System.Buffers;
using System.Net.WebSockets;
using System.Runtime.CompilerServices;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// Reads and writes the Phoenix protocol's frames on one WebSocket, which long polling emulates with a <see cref="LongPollSocket"/>. One
/// loop (the reader) calls <see cref="ReceiveAsync"/> and handles each frame; sending and closing are thread-safe. Frames that cannot be
/// sent because the client is gone are dropped, and the reader detects the disconnect.
/// </summary>
/// <param name="time">Used to detect a client that has sent or received nothing for too long.</param>
internal sealed class SocketConnection(WebSocket socket, SocketVersion version, TimeProvider time) : IDisposable
{
    /// <summary>The close code that Phoenix sends when a server shuts down. Clients reconnect after it.</summary>
    public const WebSocketCloseStatus ServiceRestart = (WebSocketCloseStatus)1012;

    /// <summary>The size limit of an incoming frame. Metas, topics and keys have much lower limits.</summary>
    public const int FrameBytesMax = 64 * 1024;

    // An oversized frame up to this size is skipped and gets an error reply. If the connection were closed instead, the client would
    // reconnect and resend an oversized join forever.
    private const int SkippedBytesMax = 1024 * 1024;

    // The part of an oversized frame that is kept: enough for its refs, topic and event.
    private const int HeaderBytes = 4 * 1024;

    // A long frame is written in parts, each with its own timeout. A stalled client holds a pooled copy of one part and its header.
    private const int WriteBytesMax = (16 * 1024) - 16;

    // How many times CloseAfterReadingAsync checks whether the reader has handled all frames. A slow authorization can outlast this.
    private const int DrainChecksMax = 80;

    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan DrainCheckInterval = TimeSpan.FromMilliseconds(25);

    private readonly SemaphoreSlim _writeLock = new(1, 1);
    private readonly TimeoutSource _end = new(Timeout.InfiniteTimeSpan, time); // Cancels a receive after the idle or close timeout.
    private byte[] _buffer = new byte[512];
    private long _receivedAt = time.GetTimestamp();
    private volatile bool _isClosing;

    // Whether the reader has consumed all received data.
    private volatile bool _isWaitingForData;

    public SocketVersion Version { get; } = version;

    public bool IsPolling => socket is LongPollSocket;

    /// <summary>The send queue of the client's session, which watches the writes for a stall. Null until there is a session.</summary>
    public Outbox? Outbox
    {
        get;
        set
        {
            field = value;
            if (socket is LimitedWebSocket limited)
                value?.LiftUnsentLimit = limited.LiftLimit;
            else if (socket is LongPollSocket polling)
                polling.Outbox = value;
        }
    }

    /// <summary>Null until there is a session.</summary>
    public MessagePacer? Pacer { get; set; }

    /// <summary>A client that sends nothing for this long is disconnected, as in Phoenix. Clients send a heartbeat every 30 s.</summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>How long the client had been silent when the server dropped it; zero if the client closed the connection.</summary>
    public TimeSpan Silence { get; private set; }

    public int LastFrameBytes { get; private set; }

    /// <returns>Null when the connection is closed or broken.</returns>
    // A receive waits for seconds, so a new state machine for each would survive garbage collections and lengthen their pauses.
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<SocketFrame?> ReceiveAsync()
    {
        while (await ReceiveMessageAsync().ConfigureAwait(false) is var (message, isBinary, isTruncated))
        {
            if (_isClosing)
            {
                continue;
            }

            LastFrameBytes = message.Length;

            // Some clients send JSON in binary frames, so the frame type alone does not identify the format.
            if (isBinary && message.Span is not [(byte)'[' or (byte)'{', ..])
            {
                return SocketFrame.FromBinary(message.Span, isTruncated);
            }

            if (isTruncated)
            {
                return SocketFrame.FromTruncated(message.Span);
            }

            if (SocketFrame.Parse(message.Span, Version) is { } frame)
            {
                return frame;
            }

            var expected = Version == SocketVersion.V2 ? "[join_ref, ref, topic, event, payload]" : "{topic, event, payload, ref}";
            await CloseAsync(WebSocketCloseStatus.InvalidPayloadData, $"Invalid frame. Expected {expected}.").ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>Completes when the connection has room for more. A client that reads nothing for 30 s is disconnected.</summary>
    /// <param name="frame">Can be shared by many connections. At most its first chunk is copied.</param>
    /// <param name="start">A prefix that is specific to this client.</param>
    public async Task SendAsync(ReadOnlyMemory<byte> frame, ReadOnlyMemory<byte> start = default)
    {
        await _writeLock.WaitAsync().ConfigureAwait(false);
        try
        {
            if (_isClosing)
            {
                return;
            }

            if (socket is LongPollSocket polling)
            {
                await WatchForStallAsync(new ValueTask(polling.EnqueueAsync(start, frame)), frame.Length).ConfigureAwait(false);
                return;
            }

            do
            {
                var part = frame[..Math.Min(frame.Length, WriteBytesMax)];
                frame = frame[part.Length..];
                byte[]? combined = null;
                if (!start.IsEmpty)
                {
                    combined = ArrayPool<byte>.Shared.Rent(start.Length + part.Length);
                    start.CopyTo(combined);
                    part.CopyTo(combined.AsMemory(start.Length));
                    part = combined.AsMemory(0, start.Length + part.Length);
                    start = default;
                }

                // Most writes complete synchronously, so only the others get a timer. A cancelable token would cost every write a
                // registration.
                var writing = socket.SendAsync(part, WebSocketMessageType.Text, frame.IsEmpty, CancellationToken.None);
                using var timeoutTimer = writing.IsCompleted
                    ? null
                    : time.CreateTimer(_ => Abort(), null, WriteTimeout, Timeout.InfiniteTimeSpan);
                await WatchForStallAsync(writing).ConfigureAwait(false);

                // Not in a finally block: after a failure, the WebSocket may still be reading the buffer.
                if (combined is not null)
                    ArrayPool<byte>.Shared.Return(combined);
            } while (!frame.IsEmpty);
        }
        catch (Exception failure) when (IsDisconnect(failure))
        {
            Abort();
        }
        finally
        {
            _writeLock.Release();
        }
    }

    /// <summary>
    /// Sends the close reason, provided that the send in progress allows it within 2 s. Anything the client sends afterwards is ignored.
    /// </summary>
    public async Task CloseAsync(WebSocketCloseStatus code, string reason)
    {
        using var timeout = new CancellationTokenSource(CloseTimeout, time);
        var hasLock = false;
        try
        {
            await _writeLock.WaitAsync(timeout.Token).ConfigureAwait(false);
            hasLock = true;
            if (!_isClosing)
            {
                _isClosing = true;
                _end.Restart(CloseTimeout);
                await socket.CloseOutputAsync(code, reason, timeout.Token).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (IsDisconnect(failure))
        {
            Abort();
        }
        finally
        {
            if (hasLock)
            {
                _writeLock.Release();
            }
        }
    }

    /// <summary>Like <see cref="CloseAsync"/>, but first waits up to 2 s for the reader to handle the frames that have arrived.</summary>
    /// <param name="finalWrites">The writes that must precede the close. If they take more than 2 s, the connection is aborted.</param>
    public async Task CloseAfterReadingAsync(Task finalWrites, WebSocketCloseStatus code, string reason, TimeProvider systemClock)
    {
        try
        {
            await finalWrites.WaitAsync(CloseTimeout, time).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            Abort();
            return;
        }

        for (var checks = 0; !_isWaitingForData && checks < DrainChecksMax; checks++)
        {
            await Task.Delay(DrainCheckInterval, systemClock).ConfigureAwait(false);
        }

        await CloseAsync(code, reason).ConfigureAwait(false);
    }

    public void Abort()
    {
        _isClosing = true;
        socket.Abort();
    }

    /// <summary>As <see cref="Abort"/>, and also discards the frames that a long-polling client has not fetched.</summary>
    public void Drop()
    {
        Abort();
        (socket as LongPollSocket)?.Drop();
    }

    public void Dispose()
    {
        _end.Dispose();
        _writeLock.Dispose();
    }

    /// <returns>The message, truncated if oversized, and valid until the next call; null if the connection is closed or broken.</returns>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<(ReadOnlyMemory<byte> Message, bool IsBinary, bool IsTruncated)?> ReceiveMessageAsync()
    {
        try
        {
            var length = 0;
            var skipped = 0;
            while (true)
            {
                if (length == _buffer.Length)
                {
                    Array.Resize(ref _buffer, Math.Min(2 * _buffer.Length, FrameBytesMax + 1));
                }

                SetReceiveTimeout(IdleTimeout);
                var receiving = socket.ReceiveAsync(_buffer.AsMemory(length), _end.Token);
                _isWaitingForData = !receiving.IsCompleted;
                if (_isWaitingForData)
                    Pacer?.OnCaughtUp();
                var received = await receiving.ConfigureAwait(false);
                _isWaitingForData = false;
                _receivedAt = time.GetTimestamp();
                length += received.Count;
                if (received.MessageType == WebSocketMessageType.Close)
                {
                    await CloseAsync(WebSocketCloseStatus.NormalClosure, "").ConfigureAwait(false);
                    return null;
                }

                if (length > FrameBytesMax)
                {
                    skipped += length - HeaderBytes;
                    length = HeaderBytes;
                }

                if (skipped + length > SkippedBytesMax)
                {
                    await CloseAsync(WebSocketCloseStatus.MessageTooBig, $"The frame exceeds the limit of {FrameBytesMax} bytes.")
                        .ConfigureAwait(false);
                    (length, skipped) = (0, 0); // Keep reading until the client confirms the close, or the close times out.
                }
                else if (received.EndOfMessage)
                {
                    // The client is not silent while the server handles its frame, which can include a slow write.
                    SetReceiveTimeout(Timeout.InfiniteTimeSpan);

                    // For an oversized message, only the header is valid. Later parts have overwritten the rest of the buffer.
                    var message = _buffer.AsMemory(0, skipped > 0 ? HeaderBytes : length);
                    return (message, IsBinary: received.MessageType == WebSocketMessageType.Binary, IsTruncated: skipped > 0);
                }
            }
        }
        catch (Exception failure) when (IsDisconnect(failure))
        {
            if (failure is OperationCanceledException)
                Silence = time.GetElapsedTime(_receivedAt);
            Abort();
            return null;
        }
    }

    private void SetReceiveTimeout(TimeSpan timeout)
    {
        if (_isClosing)
            return;

        _end.Restart(timeout);

        // The line above may have overwritten the shorter timeout of a concurrent close, so restore it.
        if (_isClosing)
            _end.Restart(CloseTimeout);
    }

    private ValueTask WatchForStallAsync(ValueTask write, long bytes = 0) => Outbox?.WatchForStallAsync(write, bytes) ?? write;

    private static bool IsDisconnect(Exception failure) =>
        failure is WebSocketException or OperationCanceledException or IOException or ObjectDisposedException;
}
