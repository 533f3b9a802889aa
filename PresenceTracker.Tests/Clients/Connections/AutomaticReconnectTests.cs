using System.Net.WebSockets;
using System.Threading.Channels;
using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>The .NET client on a connection with <c>WithAutomaticReconnect</c>, whose events SignalR raises in no order.</summary>
public sealed class AutomaticReconnectTests() : HubTest(usesSockets: true)
{
    private readonly TaskCompletionSource _blocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<string> _events = Channel.CreateUnbounded<string>();
    private ClientWebSocket _socket = null!;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Rooms_are_rejoined_if_Reconnecting_is_handled_after_Reconnected(bool skipsNegotiation)
    {
        var (connection, _, room) = await JoinAsync(retryDelay: TimeSpan.Zero, skipsNegotiation);
        connection.Reconnected += _ => Task.FromResult(_released.TrySetResult());

        _socket.Abort();

        Assert.Equal("disconnected", await NextEventAsync());
        Assert.Equal("connected", await NextEventAsync());
        await room.UpdateAsync(new { n = 2 }).InTime();
        Assert.Contains(App.Tracker.List(Room), presence => $"{presence.Meta}" == """{"n":2}""");
    }

    [Fact]
    public async Task Reconnecting_that_is_handled_after_Closed_does_not_affect_the_next_connection()
    {
        var (connection, client, room) = await JoinAsync(retryDelay: TimeSpan.FromHours(1), skipsNegotiation: false);
        var handled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        connection.Reconnecting += _ => Task.FromResult(handled.TrySetResult());
        _socket.Abort();
        await _blocked.Task.InTime();
        await connection.StopAsync().InTime();
        Assert.True(await _events.Reader.ReadAllAsync().ContainsAsync("connected").AsTask().InTime());
        var session = client.Reconciler.Connector.Session;

        _released.SetResult();
        await handled.Task.InTime();

        Assert.Same(session, client.Reconciler.Connector.Session);
        await room.UpdateAsync(new { n = 2 }).InTime();
        Assert.Contains(App.Tracker.List(Room), presence => $"{presence.Meta}" == """{"n":2}""");
    }

    /// <summary>Joins with a client whose <c>Reconnecting</c> handler does not run until the test releases it.</summary>
    private async Task<(HubConnection Connection, PresenceHubClient Client, PresenceRoom Room)> JoinAsync(
        TimeSpan retryDelay,
        bool skipsNegotiation
    )
    {
        var connection = new HubConnectionBuilder()
            .WithUrl(App.Hub, options =>
            {
                options.Transports = HttpTransportType.WebSockets;
                options.SkipNegotiation = skipsNegotiation;
                options.WebSocketFactory = (context, cancellationToken) => OpenSocketAsync(context.Uri, cancellationToken);
            })
            .WithAutomaticReconnect([retryDelay])
            .Build();

        // SignalR calls the handlers of one event on one thread, in the order in which they were added.
        connection.Reconnecting += _ =>
        {
            _blocked.TrySetResult();
            _released.Task.Wait(Expect.WaitTimeout);
            return Task.CompletedTask;
        };

        var client = DisposeAfterTest(new PresenceHubClient(connection));
        client.Connected += () => _events.Writer.TryWrite("connected");
        client.Disconnected += _ => _events.Writer.TryWrite("disconnected");
        await client.StartAsync().InTime();
        Assert.Equal("connected", await NextEventAsync());
        var room = new PresenceRoom(client, Room);
        await room.JoinAsync("alice", new { n = 1 }).InTime();
        return (connection, client, room);
    }

    private async ValueTask<WebSocket> OpenSocketAsync(Uri url, CancellationToken cancellationToken)
    {
        var socket = _socket = new ClientWebSocket();
        await socket.ConnectAsync(url, cancellationToken);
        return socket;
    }

    private Task<string> NextEventAsync() => _events.Reader.ReadAsync().AsTask().InTime();
}
