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

    private sealed class UpgradeFeature(byte[] received) : IHttpUpgradeFeature
    {
        public bool IsUpgradableRequest => true;

        public Task<Stream> UpgradeAsync() => Task.FromResult<Stream>(new MemoryStream(received));
    }

    private sealed record SocketFeature(Socket Socket) : IConnectionSocketFeature;
}
