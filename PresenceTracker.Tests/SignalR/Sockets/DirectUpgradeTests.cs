using System.Net.Sockets;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using PresenceTracker.SignalR.Socket;

namespace PresenceTracker.Tests.SignalR.Sockets;

public sealed class DirectUpgradeTests
{
    /// <summary>Kestrel keeps the real socket, so only a write that bypasses Kestrel can reach the substitute.</summary>
    [Fact]
    public async Task A_plain_WebSocket_writes_directly_to_the_socket_of_its_connection()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var substitute = new TcpClient();
        await substitute.ConnectAsync((IPEndPoint)listener.LocalEndpoint).InTime();
        using var receiver = await listener.AcceptTcpClientAsync().InTime();
        await using var app = await HubApp.StartAsync(map: web =>
            web.Use(next =>
                context =>
                {
                    context.Features.Set<IConnectionSocketFeature>(new SocketFeature(substitute.Client));
                    return next(context);
                }
            )
        );
        using var client = await SocketClient.ConnectAsync(app.Url);

        await client.SendAsync("""[null,"9","phoenix","heartbeat",{}]""");

        using var frames = WebSocket.CreateFromStream(receiver.GetStream(), new WebSocketCreationOptions());
        var reply = new byte[256];
        var received = await frames.ReceiveAsync(new ArraySegment<byte>(reply), default).InTime();
        Assert.Equal(
            """[null,"9","phoenix","phx_reply",{"status":"ok","response":{}}]""",
            Encoding.UTF8.GetString(reply, 0, received.Count)
        );
    }

    /// <summary>SignalR's stateful reconnect depends on this behavior of Kestrel.</summary>
    [Fact]
    public async Task A_write_to_a_broken_connection_closes_it_without_throwing()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(listener.LocalEndpoint).InTime();
        var data = new byte[1];
        await using var stream = await new DirectUpgrade(new UpgradeFeature(data), socket).UpgradeAsync();
        await stream.ReadExactlyAsync(data);
        await stream.WriteAsync(data);
        socket.Shutdown(SocketShutdown.Send);

        await stream.WriteAsync(data);
        await stream.WriteAsync(data);

        Assert.True(socket.SafeHandle.IsClosed);
    }

    [Fact]
    public async Task A_write_larger_than_the_socket_buffer_waits_without_blocking_and_arrives_whole()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(listener.LocalEndpoint).InTime();
        using var receiver = await listener.AcceptTcpClientAsync().InTime();
        await using var stream = await new DirectUpgrade(new UpgradeFeature([0]), socket).UpgradeAsync();
        await stream.ReadExactlyAsync(new byte[1]);
        var (sent, received) = (new byte[32 * 1024 * 1024], new byte[32 * 1024 * 1024]);
        new Random(1).NextBytes(sent);

        var writing = await Task.Run(() => new[] { WriteInPartsAsync() }).InTime();
        Assert.False(writing[0].IsCompleted);
        await receiver.GetStream().ReadExactlyAsync(received).AsTask().InTime();

        await writing[0].InTime();
        Assert.True(sent.AsSpan().SequenceEqual(received));

        async Task WriteInPartsAsync()
        {
            foreach (var part in sent.Chunk(100_000))
                await stream.WriteAsync(part);
        }
    }

    private sealed class UpgradeFeature(byte[] received) : IHttpUpgradeFeature
    {
        public bool IsUpgradableRequest => true;

        public Task<Stream> UpgradeAsync() => Task.FromResult<Stream>(new MemoryStream(received));
    }

    private sealed record SocketFeature(Socket Socket) : IConnectionSocketFeature;
}
