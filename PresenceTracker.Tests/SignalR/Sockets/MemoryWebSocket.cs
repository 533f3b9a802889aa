using System.Net.WebSockets;
using System.Runtime.InteropServices;
using System.Threading.Channels;
using Microsoft.AspNetCore.Http;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.SignalR.Sessions.Core;
using PresenceTracker.SignalR.Socket;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>
/// An in-memory WebSocket that exposes the buffers from which the server sends. Disposing it closes it from the client's side.
/// </summary>
internal sealed class MemoryWebSocket : WebSocket, IAsyncDisposable
{
    private readonly Channel<byte[]> _received = Channel.CreateUnbounded<byte[]>();
    private readonly Channel<(string Text, byte[] Buffer)> _sent = Channel.CreateUnbounded<(string, byte[])>();
    private readonly CancellationTokenSource _aborted = new();
    private readonly StringBuilder _partialFrame = new();
    private TaskCompletionSource _sending = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private SocketSession? _session;

    public bool IsVersion1 { get; private init; }

    /// <summary>Sends block until this task completes or the server aborts them.</summary>
    public Task Gate
    {
        get;
        set
        {
            field = value;
            _sending = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    } = Task.CompletedTask;

    /// <summary>Completes when the first send begins after <see cref="Gate"/> was set.</summary>
    public Task Sending => _sending.Task;

    /// <summary>Completes when the server's session has ended.</summary>
    public Task Ended { get; private set; } = Task.CompletedTask;

    public override WebSocketCloseStatus? CloseStatus => null;

    public override string? CloseStatusDescription => null;

    public override WebSocketState State => WebSocketState.Open;

    public override string? SubProtocol => null;

    public static MemoryWebSocket Open(HubApp app, bool isVersion1, TimeProvider? time = null)
    {
        var socket = new MemoryWebSocket { IsVersion1 = isVersion1 };
        socket.Ended = socket.RunAsync(app.Services, time ?? TimeProvider.System);
        return socket;
    }

    /// <summary>Simulates a server shutdown.</summary>
    public void StopServer() => _session!.Stop();

    /// <summary>Kicks the client.</summary>
    public Task KickAsync()
    {
        _session!.Session.Close(SessionRegistry.Kicked("spam"));

        // Another thread may be executing the session's effects. The rejection of a later call follows the close.
        return Assert.ThrowsAnyAsync<PresenceException>(() => _session.Session.CallAsync(new(SlotKind.Requests), new UnsubscribeCall()));
    }

    /// <summary>Queues a frame for the server to receive.</summary>
    public void Receive(string frame) => Assert.True(_received.Writer.TryWrite(Encoding.UTF8.GetBytes(frame)));

    /// <summary>The next frame that the server has sent, and the buffer that the last part of it came from.</summary>
    public Task<(string Text, byte[] Buffer)> SentAsync() => _sent.Reader.ReadAsync().AsTask().InTime();

    public async ValueTask DisposeAsync()
    {
        _received.Writer.TryComplete();
        await Ended.InTime();
    }

    public override async ValueTask<ValueWebSocketReceiveResult> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        if (!await _received.Reader.WaitToReadAsync(cancellationToken))
        {
            return new ValueWebSocketReceiveResult(0, WebSocketMessageType.Close, endOfMessage: true);
        }

        var frame = await _received.Reader.ReadAsync(cancellationToken);
        frame.CopyTo(buffer);
        return new ValueWebSocketReceiveResult(frame.Length, WebSocketMessageType.Text, endOfMessage: true);
    }

    public override async ValueTask SendAsync(
        ReadOnlyMemory<byte> buffer,
        WebSocketMessageType messageType,
        bool endOfMessage,
        CancellationToken cancellationToken
    )
    {
        Assert.True(MemoryMarshal.TryGetArray(buffer, out var segment));
        _sending.TrySetResult();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _aborted.Token);
        await Gate.WaitAsync(end.Token);
        _partialFrame.Append(Encoding.UTF8.GetString(buffer.Span));
        if (endOfMessage)
        {
            Assert.True(_sent.Writer.TryWrite((_partialFrame.ToString(), segment.Array!)));
            _partialFrame.Clear();
        }
    }

    public override Task CloseOutputAsync(
        WebSocketCloseStatus closeStatus,
        string? statusDescription,
        CancellationToken cancellationToken
    ) => Task.CompletedTask;

    public override void Abort()
    {
        _aborted.Cancel();
        _received.Writer.TryComplete();
    }

    public override void Dispose() => _aborted.Dispose();

    public override Task CloseAsync(WebSocketCloseStatus closeStatus, string? statusDescription, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public override Task<WebSocketReceiveResult> ReceiveAsync(ArraySegment<byte> buffer, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public override Task SendAsync(
        ArraySegment<byte> buffer,
        WebSocketMessageType messageType,
        bool endOfMessage,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    private async Task RunAsync(IServiceProvider services, TimeProvider time)
    {
        using var connection = new SocketConnection(this, IsVersion1 ? SocketVersion.V1 : SocketVersion.V2, time);
        var user = new SocketUser(new DefaultHttpContext { RequestServices = services });
        _session = ActivatorUtilities.CreateInstance<SocketSession>(services, connection, user, CancellationToken.None);
        await _session.RunAsync();
    }
}
