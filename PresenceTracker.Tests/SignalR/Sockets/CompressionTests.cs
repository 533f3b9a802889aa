using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;

namespace PresenceTracker.Tests.SignalR.Sockets;

public sealed class CompressionTests : WebServerTest
{
    private const string HubPath = "/hubs/presence";
    private const string SocketPath = "/socket/websocket?vsn=2.0.0";

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Only_presence_sockets_are_compressed_and_only_with_the_option(bool isOn, bool hasOwnMiddleware)
    {
        var app = await StartAsync(isOn, hasOwnMiddleware);

        foreach (var (path, expected) in new[] { (HubPath, isOn), (SocketPath, isOn), (UsersHub.Path, isOn), ("/other", false) })
        {
            using var socket = await ConnectAsync(app, path);
            Assert.Equal((path, expected), (path, socket.HttpResponseHeaders!.ContainsKey("Sec-WebSocket-Extensions")));
        }
    }

    [Theory]
    [InlineData(20_000, "\"status\":\"ok\"", "\"result\":null")]
    [InlineData(200_000, "TooLarge", "\"error\"")]
    public async Task Size_limits_apply_to_the_inflated_data(int bytes, string socketReply, string hubReply)
    {
        var app = await StartAsync(isOn: true);
        var text = new string('x', bytes);
        using var socket = await ConnectAsync(app, SocketPath);
        using var hub = await ConnectAsync(app, HubPath);
        await ExchangeAsync(socket, """["1","1","a","phx_join",{"key":"ann"}]""", "presence_state");
        await ExchangeAsync(hub, """{"protocol":"json","version":1}""" + '\u001e', "{}");
        await ExchangeAsync(hub, """{"type":1,"target":"Join","arguments":["a","bob",{}]}""" + '\u001e', "presence_state");

        await ExchangeAsync(socket, $"""["1","2","a","said","{text}"]""", socketReply);
        await ExchangeAsync(
            hub,
            $$"""{"type":1,"invocationId":"1","target":"SendToTopic","arguments":["a","said","{{text}}"]}""" + '\u001e',
            hubReply
        );
    }

    [Fact]
    public async Task A_client_without_compression_still_connects()
    {
        var app = await StartAsync(isOn: true);

        using var socket = await SocketClient.ConnectAsync(app.Url);

        await socket.JoinAsync(Room, "{}", state: "{}");
    }

    private static async Task ExchangeAsync(WebSocket socket, string request, string expected)
    {
        await socket.SendAsync(Encoding.UTF8.GetBytes(request), WebSocketMessageType.Text, endOfMessage: true, default).InTime();
        var (buffer, received) = (new byte[64 * 1024], "");
        while (!received.Contains(expected, StringComparison.Ordinal))
        {
            var read = await socket.ReceiveAsync(buffer, default).InTime();
            Assert.Equal(WebSocketMessageType.Text, read.MessageType);
            received += Encoding.UTF8.GetString(buffer, 0, read.Count);
        }
    }

    private static async Task<ClientWebSocket> ConnectAsync(HubApp app, string path) =>
        (ClientWebSocket)
            await SocketClient.OpenAsync(new Uri(SocketClient.UrlOf(app.Url, ""), path), handler: null, options =>
                (options.DangerousDeflateOptions, options.CollectHttpResponseDetails) = (new(), true)
            );

    private async Task<HubApp> StartAsync(bool isOn, bool hasOwnMiddleware = false)
    {
        return DisposeAfterTest(await HubApp.StartAsync(configure: options => options.CompressWebSockets = isOn, map: Map));

        void Map(WebApplication app)
        {
            if (hasOwnMiddleware)
                app.UseWebSockets();
            UsersHub.Map(app);
            app.MapHub<OtherHub>("/other");
        }
    }

    private sealed class OtherHub : Hub;
}
