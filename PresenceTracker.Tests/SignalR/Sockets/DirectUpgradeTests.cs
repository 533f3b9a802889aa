using System.Net.Sockets;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Connections.Features;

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

    private sealed record SocketFeature(Socket Socket) : IConnectionSocketFeature;
}
