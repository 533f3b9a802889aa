using System.Net.WebSockets;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// Keeps the <see cref="UnsentBytesLimit"/> from causing a send timeout. SignalR has one for each whole message, which a large one on a
/// slow link meets only if the system buffers the rest. So the limit is lifted for a message that takes long, and is restored after the
/// first message at whose end the client is receiving. A client that has stopped reading thus waits for only one lift before it times out.
/// </summary>
/// <param name="liftAfter">How long a message waits before the limit is lifted.</param>
internal sealed class LimitedWebSocket(WebSocket inner, UnsentBytesLimit limit, TimeSpan liftAfter, TimeProvider time) : WebSocket
{
    public static readonly TimeSpan LiftAfterMax = TimeSpan.FromSeconds(4);

    // Both are set from the first wait of a message until its end.
    private volatile ITimer? _liftTimer;
    private ITimer? _sampleTimer;

    public override WebSocketCloseStatus? CloseStatus => inner.CloseStatus;

    public override string? CloseStatusDescription => inner.CloseStatusDescription;

    public override WebSocketState State => inner.State;

    public override string? SubProtocol => inner.SubProtocol;

    /// <summary>Returns a delay that leaves a message most of its send timeout, which can be infinite.</summary>
    public static TimeSpan LiftDelayFor(TimeSpan sendTimeout) =>
        0.4 * sendTimeout is var delay && delay > TimeSpan.Zero && delay < LiftAfterMax ? delay : LiftAfterMax;

    /// <summary>Lifts the limit now for the message that is waiting, if any. Thread-safe.</summary>
    public void LiftLimit() => _liftTimer?.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);

    public override ValueTask SendAsync(
        ReadOnlyMemory<byte> buffer,
        WebSocketMessageType messageType,
        bool endOfMessage,
        CancellationToken cancellationToken
    )
    {
        var sending = inner.SendAsync(buffer, messageType, endOfMessage, cancellationToken);
        if (!sending.IsCompleted && _liftTimer is null)
        {
            // Data in flight is still acknowledged after a client has stopped reading, so only later acknowledgements count as progress.
            _sampleTimer = time.CreateTimer(_ => limit.SampleProgress(), state: null, liftAfter / 4, Timeout.InfiniteTimeSpan);
            _liftTimer = time.CreateTimer(_ => limit.Lift(), state: null, liftAfter, Timeout.InfiniteTimeSpan);
        }

        return endOfMessage && (_liftTimer is not null || limit.IsLifted) ? FinishMessageAsync(sending) : sending;
    }

    public override Task SendAsync(
        ArraySegment<byte> buffer,
        WebSocketMessageType messageType,
        bool endOfMessage,
        CancellationToken cancellationToken
    ) => SendAsync(buffer.AsMemory(), messageType, endOfMessage, cancellationToken).AsTask();

    public override ValueTask<ValueWebSocketReceiveResult> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellationToken) =>
        inner.ReceiveAsync(buffer, cancellationToken);

    public override Task<WebSocketReceiveResult> ReceiveAsync(ArraySegment<byte> buffer, CancellationToken cancellationToken) =>
        inner.ReceiveAsync(buffer, cancellationToken);

    public override Task CloseAsync(WebSocketCloseStatus closeStatus, string? statusDescription, CancellationToken cancellationToken) =>
        inner.CloseAsync(closeStatus, statusDescription, cancellationToken);

    public override Task CloseOutputAsync(
        WebSocketCloseStatus closeStatus,
        string? statusDescription,
        CancellationToken cancellationToken
    ) => inner.CloseOutputAsync(closeStatus, statusDescription, cancellationToken);

    public override void Abort() => inner.Abort();

    public override void Dispose()
    {
        _sampleTimer?.Dispose();
        _liftTimer?.Dispose();
        inner.Dispose();
    }

    private async ValueTask FinishMessageAsync(ValueTask sending)
    {
        await sending.ConfigureAwait(false);
        _sampleTimer?.Dispose();
        if (_liftTimer is { } liftTimer)
            await liftTimer.DisposeAsync().ConfigureAwait(false);
        (_sampleTimer, _liftTimer) = (null, null);
        limit.RestoreAfterProgress();
    }
}
