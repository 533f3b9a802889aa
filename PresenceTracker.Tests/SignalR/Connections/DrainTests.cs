using System.Net.Sockets;
using System.Net.WebSockets;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Connections;

/// <summary>Stops one of two servers. The drain runs on a fake clock.</summary>
public sealed class DrainTests : IAsyncLifetime
{
    private const string Room = "room:1";

    private readonly DrainClock _time = new();
    private readonly RecordingLoggerProvider _log = new("PresenceTracker.SignalR.Connections");
    private HubApp _stopping = null!;
    private HubApp _staying = null!;

    public async Task InitializeAsync()
    {
        _staying = await HubApp.StartAsync();
        _stopping = await HubApp.StartAsync(
            "presence.leave-grace = 1 ms",
            _staying,
            url: $"http://127.0.0.1:{FreePorts.Take()}",
            add: services => services.AddSingleton<ILoggerProvider>(_log),
            configure: options => (options.DrainClock, options.DrainTimeout) = (_time, null)
        );
    }

    public async Task DisposeAsync() => await Task.WhenAll(_stopping.DisposeAsync().AsTask(), _staying.DisposeAsync().AsTask());

    [Fact]
    public async Task Draining_node_serves_its_clients_and_lists_them_until_they_arrive_on_another_node()
    {
        await using var hub = await SignalRClient.ConnectAsync(_stopping);
        await using var cut = await SignalRClient.ConnectAsync(_stopping);
        using var socket = await SocketClient.ConnectAsync(_stopping.Url);
        await using var stream = await _stopping.WatchAsync("empty");
        await stream.NextAsync();
        await cut.JoinAsync(Room, "eve");
        await socket.JoinAsync("room:2", """{"key":"bob"}""");

        var stopped = await BeginAsync();
        Assert.Contains("draining", _stopping.Tracker.WhyNotReady, StringComparison.Ordinal);
        await hub.JoinAsync(Room, "ann");
        Assert.Equal(2, (await _stopping.GetAsync(WebServer.PathOf(Room, "presences"))).Count);
        await cut.DisposeAsync();
        await Expect.UntilAsync(() => Gate.Count == 3, "a connection to end before its turn");

        await _time.AdvanceAsync(seconds: 2);
        await hub.CloseErrorAsync();
        while (await socket.ReadAsync() is not null) { }
        await socket.CloseAsync();
        Assert.Null(await stream.NextAsync());
        await using var moved = await SignalRClient.ConnectAsync(_staying);
        Assert.DoesNotContain(false, _stopping.Tracker.IsOnline(["ann", "bob", "eve"]).Values);
        Assert.False(stopped.IsCompleted);

        await moved.JoinAsync(Room, "ann");
        await moved.JoinAsync("room:2", "bob");
        await Expect.UntilAsync(() => HasMoved(Room, "ann") && HasMoved("room:2", "bob") && Gate.Count == 0, "the clients to move");
        await _time.AdvanceAsync(seconds: 1);
        await stopped.InTime();
        AssertLogged("Drained ");
    }

    [Theory]
    [InlineData(20, 2, 10, "1 clients have not reconnected")]
    [InlineData(20, 18, 2, "the time ran out")]
    [InlineData(null, 2, 3, "the time ran out")]
    public async Task Client_that_can_move_keeps_its_connection_for_a_while(int? timeout, int firstSliceAt, int seconds, string reason)
    {
        if (timeout is not null)
            _stopping.Services.GetRequiredService<IOptions<PresenceHubOptions>>().Value.DrainTimeout = TimeSpan.FromSeconds(timeout.Value);
        using var client = await ConnectMovingAsync();
        var stopped = await BeginAsync();

        await _time.AdvanceAsync(firstSliceAt);
        await ReadUntilAsync(client, "presence_move");
        await client.InvokeAsync("Watch", "room:2");
        await ReadUntilAsync(client, "presence_state");
        Assert.True(_stopping.Tracker.IsOnline("ann"));
        await _time.AdvanceAsync(seconds);

        await Expect.UntilAsync(() => Gate.IsClosed, "the drain to end");
        client.Dispose();
        await stopped.InTime();
        AssertLogged(reason);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Node_stops_listening_or_ends_its_drain_if_the_load_balancer_sends_a_client_back(bool hasTimeout)
    {
        if (hasTimeout)
            _stopping.Services.GetRequiredService<IOptions<PresenceHubOptions>>().Value.DrainTimeout = TimeSpan.FromSeconds(5);
        await using var hub = await SignalRClient.ConnectAsync(_stopping);
        await hub.JoinAsync(Room, "ann");
        var stopped = await BeginAsync();
        await _time.AdvanceAsync(seconds: 2);
        await hub.CloseErrorAsync();

        await Assert.ThrowsAsync<WebSocketException>(() => SocketClient.ConnectAsync(_stopping.Url));

        using var late = new TcpClient();
        var failure = await Record.ExceptionAsync(() => late.ConnectAsync(_stopping.Url.Host, _stopping.Url.Port));
        if (hasTimeout)
            await _time.AdvanceAsync(seconds: 3);
        await stopped.InTime();
        Assert.Equal(hasTimeout ? typeof(SocketException) : null, failure?.GetType());
        AssertLogged(hasTimeout ? "Drained " : "because the load balancer still sends clients here");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Application_is_not_stopping_until_its_clients_have_moved(bool stopsHost)
    {
        var lifetime = _stopping.Services.GetRequiredService<IHostApplicationLifetime>();
        using var client = await ConnectMovingAsync();
        var stopped = await BeginAsync(stopsHost ? () => _stopping.StopAsync().GetAwaiter().GetResult() : null);
        await _time.AdvanceAsync(seconds: 2);
        await ReadUntilAsync(client, "presence_move");

        Assert.False(lifetime.ApplicationStopping.IsCancellationRequested);

        client.Dispose();
        await Expect.UntilAsync(() => Gate.Count == 0, "the connection to close");
        await _time.AdvanceAsync(seconds: 3);
        await stopped.InTime();
        Assert.True(lifetime.ApplicationStopping.IsCancellationRequested);
    }

    [Fact]
    public async Task Drain_ends_if_all_other_nodes_are_draining_too()
    {
        await using var hub = await SignalRClient.ConnectAsync(_stopping);
        await using var channel = await _staying.Tracker.OpenChannelAsync("presence:draining");
        await channel.JoinAsync(channel.Name).InTime();

        await (await BeginAsync()).InTime();

        AssertLogged("all other nodes are stopping");
    }

    [Fact]
    public async Task Stopping_callback_of_the_application_still_reaches_hub_clients()
    {
        var clients = _staying.Services.GetRequiredService<IHubContext<PresenceHub>>().Clients;
        var lifetime = _staying.Services.GetRequiredService<IHostApplicationLifetime>();
        using var received = new ManualResetEventSlim();
        lifetime.ApplicationStopping.Register(() =>
        {
            _ = clients.All.SendAsync("restarting");
            received.Wait(Expect.WaitTimeout);
        });
        using var client = await RawHubSocket.ConnectAsync(_staying.Hub);
        await client.InvokeAsync("Watch", Room);
        await ReadUntilAsync(client, "presence_state");

        var stopped = Task.Run(lifetime.StopApplication);

        await ReadUntilAsync(client, "restarting");
        received.Set();
        client.Dispose();
        await stopped.InTime();
    }

    [Fact]
    public async Task Stopping_token_of_the_tracker_reaches_clients_before_the_drain_even_if_a_callback_throws()
    {
        var clients = _stopping.Services.GetRequiredService<IHubContext<PresenceHub>>().Clients;
        _stopping.Tracker.Stopping.Register(() => clients.All.SendAsync("restarting"));
        _stopping.Tracker.Stopping.Register(() => throw new InvalidOperationException("A bug in the application."));
        using var client = await ConnectMovingAsync();

        var stopped = await BeginAsync();

        await ReadUntilAsync(client, "restarting");
        await _time.AdvanceAsync(seconds: 2);
        await ReadUntilAsync(client, "presence_move");
        client.Dispose();
        await Expect.UntilAsync(() => Gate.Count == 0, "the connection to close");
        await _time.AdvanceAsync(seconds: 3);
        await stopped.InTime();
    }

    [Fact]
    public async Task Lone_node_does_not_drain()
    {
        await using var hub = await SignalRClient.ConnectAsync(_stopping);
        await hub.JoinAsync(Room, "ann");
        await _staying.StopAsync().InTime();
        await Expect.UntilAsync(() => _stopping.Tracker.Nodes.Count == 1, "the other node to leave");
        Assert.Equal(1, Gate.Count);
        Assert.True(_stopping.Tracker.IsReady);

        await _stopping.StopAsync().InTime();

        Assert.Empty(_log.Entries);
        Assert.True(Gate.IsClosed);
    }

    [Fact]
    public async Task Test_server_does_not_drain_by_default()
    {
        await using var peer = await HubApp.StartInMemoryAsync();
        await using var app = await HubApp.StartInMemoryAsync(first: peer, configure: options => options.DrainTimeout = null);
        await using var hub = await SignalRClient.ConnectAsync(app);
        await hub.JoinAsync(Room, "ann");
        var tracker = app.Tracker;
        Assert.Equal(2, tracker.Nodes.Count);

        await app.StopAsync().InTime();

        Assert.False(tracker.Lifecycle.IsDraining);
    }

    [Fact]
    public async Task Node_without_clients_does_not_drain()
    {
        await _stopping.StopAsync().InTime();

        Assert.Empty(_log.Entries);
    }

    [Fact]
    public async Task Connection_that_was_negotiated_before_the_first_slice_is_served_and_then_moved()
    {
        using var first = await ConnectMovingAsync();
        using var negotiation = await _stopping.Http.PostAsync("/hubs/presence/negotiate", content: null);
        var id = JsonNode.Parse(await negotiation.Content.ReadAsStringAsync())!["connectionId"];
        var stopped = await BeginAsync();
        await _time.AdvanceAsync(seconds: 2);
        await ReadUntilAsync(first, "presence_move");

        using var late = await ConnectMovingAsync($"&id={id}");
        await _time.AdvanceAsync(seconds: 1);

        await ReadUntilAsync(late, "presence_move");
        await _time.AdvanceAsync(seconds: 3);
        await Expect.UntilAsync(() => Gate.IsClosed, "the drain to end");
        Array.ForEach([first, late], client => client.Dispose());
        await stopped.InTime();
    }

    private ConnectionGate Gate => _stopping.Services.GetRequiredService<ConnectionGate>();

    private static async Task ReadUntilAsync(RawHubSocket client, string text)
    {
        while (!Assert.IsType<string>(await client.ReadRecordAsync()).Contains(text, StringComparison.Ordinal)) { }
    }

    private bool HasMoved(string topic, string key) =>
        _stopping.Tracker.GetByKey(topic, key).All(presence => presence.Node == _staying.Tracker.Self);

    private void AssertLogged(string text) => Assert.Contains(_log.Entries, entry => entry.Text.Contains(text, StringComparison.Ordinal));

    private async Task<RawHubSocket> ConnectMovingAsync(string query = "")
    {
        var client = await RawHubSocket.ConnectAsync(new Uri($"{_stopping.Hub}?presence_move=true{query}"));
        await client.InvokeAsync("Join", Room, "ann", null);
        await ReadUntilAsync(client, "presence_state");
        return client;
    }

    /// <param name="stop">Null to call <c>StopApplication</c>.</param>
    /// <returns>A task that completes after the drain.</returns>
    private async Task<Task> BeginAsync(Action? stop = null)
    {
        var lifetime = _stopping.Services.GetRequiredService<IHostApplicationLifetime>();
        var stopped = Task.Factory.StartNew(stop ?? lifetime.StopApplication, TaskCreationOptions.LongRunning);
        Assert.StartsWith("Draining ", (await _log.NextAsync()).Text, StringComparison.Ordinal);
        return stopped;
    }
}
