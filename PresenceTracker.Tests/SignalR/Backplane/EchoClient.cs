using System.Threading.Channels;
using Microsoft.AspNetCore.Http.Connections;

namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>A client of <see cref="EchoHub"/> that records the messages it receives.</summary>
internal sealed class EchoClient : IAsyncDisposable
{
    private readonly Channel<string> _received = Channel.CreateUnbounded<string>();

    private EchoClient(HubConnection connection)
    {
        Connection = connection;
        connection.On<string>("Echo", text => _received.Writer.TryWrite(text));
    }

    public HubConnection Connection { get; }

    public string Id => Connection.ConnectionId!;

    public static Task<EchoClient> ConnectAsync(
        HubServer server,
        string protocol = "json",
        string? user = null,
        HttpTransportType transport = HttpTransportType.WebSockets
    ) => ConnectAsync(server.Url, protocol, user, transport);

    public static async Task<EchoClient> ConnectAsync(
        Uri server,
        string protocol = "json",
        string? user = null,
        HttpTransportType transport = HttpTransportType.WebSockets
    )
    {
        var builder = new HubConnectionBuilder().WithUrl(new Uri(server, $"{EchoHub.Path}?user={user}"), transport);
        var client = new EchoClient((protocol == "json" ? builder : builder.AddMessagePackProtocol()).Build());
        await client.Connection.StartAsync().InTime();
        await client.CallAsync("Ping");
        return client;
    }

    public Task CallAsync(string method, params object?[] arguments) => Connection.InvokeCoreAsync(method, arguments).InTime();

    /// <summary>Asserts that exactly these messages arrive next.</summary>
    public async Task ReceivesAsync(params string[] texts)
    {
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        foreach (var text in texts)
        {
            Assert.Equal(text, await _received.Reader.ReadAsync(timeout.Token));
        }
    }

    public Task<string> NextAsync() => _received.Reader.ReadAsync().AsTask().InTime();

    public ValueTask DisposeAsync() => Connection.DisposeAsync();
}
