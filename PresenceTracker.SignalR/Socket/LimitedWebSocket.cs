using System.Net.WebSockets;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// Keeps the <see cref="UnsentBytesLimit"/> from causing a send timeout. SignalR allows 10 s for a whole message, which a large one on a
/// slow link meets only if the system buffers the rest. So the limit is lifted for a message that takes long, and stays lifted if the
/// client has received nothing meanwhile.
/// </summary>
internal sealed class LimitedWebSocket(WebSocket inner, UnsentBytesLimit limit, TimeProvider time) : WebSocket
{
    private static readonly TimeSpan LiftAfter = TimeSpan.FromSeconds(4);

    // Set from the first wait of a message until its end.
    private volatile ITimer? _liftTimer;
    private long _acknowledgedBefore;

    public override WebSocketCloseStatus? CloseStatus => inner.CloseStatus;

    public override string? CloseStatusDescription => inner.CloseStatusDescription;

    public override WebSocketState State => inner.State;

    public override string? SubProtocol => inner.SubProtocol;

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
            _acknowledgedBefore = limit.ReadAcknowledgedBytes();
            _liftTimer = time.CreateTimer(_ => limit.Lift(), state: null, LiftAfter, Timeout.InfiniteTimeSpan);
        }

        return endOfMessage && _liftTimer is not null ? FinishMessageAsync(sending, _liftTimer) : sending;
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
        _liftTimer?.Dispose();
        inner.Dispose();
    }

    private async ValueTask FinishMessageAsync(ValueTask sending, ITimer liftTimer)
    {
        await sending.ConfigureAwait(false);
        await liftTimer.DisposeAsync().ConfigureAwait(false);
        _liftTimer = null;
        if (limit.ReadAcknowledgedBytes() != _acknowledgedBefore)
            limit.Restore();
    }
}
